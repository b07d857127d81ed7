/** The examples in the help of each command. */
import type { Command } from "commander";

/** Each example appears in the help of the command that it runs. */
const EXAMPLES: readonly string[] = `
shell
shell --eval 'db.people.count()'
get greeting
put greeting hello
put session:7 '{"user":"ada"}' --ttl 12h
increment visits
increment requests 5 --ttl 1m
ttl greeting
expire greeting 12h
expire greeting never
del greeting
scan --prefix session: --limit 20
find people '{"filter":{"age":{"$gt":30}},"sort":{"age":-1}}'
insert people '{"_id":"ada","age":36}'
count people '{"age":{"$gt":30}}'
distinct people city
aggregate people '[{"$group":{"_id":"$city","n":{"$sum":1}}}]'
explain people '{"age":{"$gt":30}}'
watch people --token-file people.token
search recipes tomato soup --limit 5
update people ada '{"$inc":{"age":1}}'
update people --filter '{"age":36}' '{"$set":{"team":"red"}}' --many
replace people ada '{"age":37}'
delete people ada
delete people --filter '{"age":{"$lt":18}}'
import people people.jsonl
import people people.csv --type zip=text
export people people.jsonl
index create people email --unique
index create sessions createdAt --expire-after 30d
index list people
index set people email_1 --hide
index delete people email_1
schema set people '{"required":["email"]}'
schema show people
schema check people people.schema.json
schema delete people
rules show tasks
rules set tasks '{"read":{"owner":"$$user.sub"}}'
rules delete tasks
rules explain tasks paint --as '{"sub":"ada"}'
migration status
migration undeclare
queue list
queue list mail --state failed
queue retry mail
queue purge mail --state failed
database list
database delete shop --url kvs://127.0.0.1:5000/shop
collection list
collection create log --capped --size 100MB
collection set log --size 1GB
collection rename people customers
collection empty people
collection delete people
change-log show
change-log set --max-age 7d --max-bytes 1GB
stats
compact
checkpoint
demo --nodes 3
operation list
operation kill 42
connection list
top
slow-query list --threshold 20ms
diagnose --log-dir logs
cluster status
cluster transfer n2
cluster list
cluster add --name n4 --expires 2h
cluster add --name n3    # replace the member n3, whose data is lost
cluster remove n3
cluster verify
cluster repair n2
cluster recover --data-dir kvs-data
standby status --url kvs://standby.example.org:5000
standby promote --url kvs://standby.example.org:5000
standby discard --url kvs://old-primary.example.org:5000
standby export lost.jsonl --primary kvs://standby.example.org:5000
certificate create-authority
certificate create-node n1 --host n1.example.org
certificate create-client ada --days 90d
certificate revoke certificates/client-ada.pem
certificate show
setup --user root    # create the administrator root, and turn login on
whoami --user ada
user list
user create root --role admin    # the first account; turns login on
user create ada --role write@shop
user set-password ada
user grant ada read@reports
user revoke ada read@reports
user set-limits ada --limit connections=10 --limit bytesPerSecond=4MB
user disable ada
user enable ada
user delete ada
role list
role set clerk read@shop write@shop/orders
role delete clerk
api-key list
api-key create billing --role read@shop --expires 90d
api-key set billing --role write@shop --without-role read@shop
api-key delete billing
tenant create acme --storage 1GB
tenant list
tenant show acme
tenant set acme --storage 5GB --connections 50
tenant suspend acme
tenant resume acme
tenant set-password acme
tenant delete acme
tenant restore acme --from s3://backups/kvs --at '10m ago'
tenant move acme --to kvss://root@db2.example.org:5000
audit verify audit-log
audit show audit-log --failed --since 2h
backup create monday.copy
backup create data.copy --data-dir ./data
backup list --from s3://backups/kvs
backup log --from s3://backups/kvs
backup verify monday.copy
backup verify --from s3://backups/kvs
backup take
backup restore monday.copy --data-dir restored
backup restore --from s3://backups/kvs --at '10m ago' --data-dir restored
backup restore --from s3://backups/kvs --collection orders --into recovered
console --data-dir kvs-data
recover --data-dir kvs-data
check --data-dir kvs-data
wal dump --data-dir kvs-data
wal verify --data-dir kvs-data
page dump 0 --data-dir kvs-data
copy monday.copy --data-dir kvs-data
encryption-key create --name spring
encryption-key list --data-dir kvs-data
encryption-key rotate --data-dir kvs-data --key-file master.keys
encryption-key rewrap --data-dir kvs-data --key-file master.keys
txn list
txn commit order-17
txn rollback order-17
history check history.jsonl
completion bash
`
  .trim()
  .split("\n");

/** Adds examples to the help of the commands below `parent`. A group shows one per subcommand. */
export function addExamples(parent: Command, parentPath: string = ""): void {
  for (const command of parent.commands) {
    const path = `${parentPath}${command.name()} `;
    command.addHelpText("after", () => {
      const names = command.commands.map((each) => each.name());
      const examples =
        names.length === 0
          ? examplesOf(path)
          : names.flatMap((name) => examplesOf(`${path}${name} `).slice(0, 1));
      return ["\nExamples:", ...examples.map((example) => `  kvsctl ${example}`)].join("\n");
    });
    addExamples(command, path);
  }
}

/** @param path The words of a command, each followed by a space. */
function examplesOf(path: string): string[] {
  return EXAMPLES.filter((example) => `${example} `.startsWith(path));
}
