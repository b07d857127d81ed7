<?php
// The steps of drivers.rig.ts with PHP's extension.

use MongoDB\Driver\{BulkWrite, Command, Manager, Query};

// By default, the driver does not wait for an election.
$manager = new Manager(getenv("MONGODB_URL"), ["serverSelectionTryOnce" => false]);
echo "version ", MONGODB_VERSION, "\n";

function insert(Manager $manager, array $order, array $options = []): void
{
    $write = new BulkWrite();
    $write->insert($order);
    $manager->executeBulkWrite("default.php", $write, $options);
}

function watch(Manager $manager, array $options): Iterator
{
    $pipeline = [['$changeStream' => (object) $options]];
    $command = new Command(["aggregate" => "php", "pipeline" => $pipeline, "cursor" => (object) []]);
    $changes = $manager->executeReadCommand("default", $command);
    $changes->rewind();
    return $changes;
}

function printChange(Iterator $changes): object
{
    while (!$changes->valid()) {
        $changes->next();
    }
    echo "change ", $changes->current()->documentKey->_id, "\n";
    return $changes->current()->_id;
}

insert($manager, ["_id" => "first", "total" => 5]);
$found = $manager->executeQuery("default.php", new Query(["total" => ['$gt' => 3]]));
echo "read ", $found->toArray()[0]->_id, "\n";

$changes = watch($manager, []);
$session = $manager->startSession();
$session->startTransaction();
insert($manager, ["_id" => "transaction"], ["session" => $session]);
$session->commitTransaction();
$token = printChange($changes);

echo "waiting\n";
fgets(STDIN);
insert($manager, ["_id" => "failover"]);
// The extension leaves it to its caller to resume a stream.
printChange(watch($manager, ["resumeAfter" => $token]));
