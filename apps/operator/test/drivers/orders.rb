# The steps of drivers.rig.ts with the Ruby driver. Version 2.5 has no transactions.
require "mongo"

# The driver calls this method, which Ruby 3 has removed.
def URI.decode(text) = URI::DEFAULT_PARSER.unescape(text)

Mongo::Logger.logger = Logger.new($stderr, level: Logger::WARN)
$stdout.sync = true
client = Mongo::Client.new(
  ENV.fetch("MONGODB_URL"),
  ssl_ca_cert: ENV.fetch("AUTHORITY_FILE"),
  ssl_cert: ENV.fetch("CERTIFICATE_FILE"),
  ssl_key: ENV.fetch("KEY_FILE"),
)
orders = client[:ruby]
puts "version #{Mongo::VERSION}"

orders.insert_one(_id: "first", total: 5)
puts "read #{orders.find(total: { "$gt" => 3 }).first["_id"]}"

changes = orders.watch.to_enum
orders.insert_one(_id: "second")
puts "change #{changes.next["documentKey"]["_id"]}"

puts "waiting"
$stdin.gets
orders.insert_one(_id: "failover")
puts "change #{changes.next["documentKey"]["_id"]}"
