/** `node add-jobs.ts` adds twenty payments of 1 to 20 cents. */
import { connect, migrate } from "kvsdb";
import { addPayments, app } from "./payments.ts";

const handle = await connect(process.env.KVS_URL ?? "kvs://127.0.0.1:5000");
await migrate(handle, app);
const amounts = Array.from({ length: 20 }, (_, at) => at + 1);
await addPayments(handle.with(app), amounts);
await handle.close();
