import type { MongoClient } from "mongodb";
import { type AccountWorld, PASSWORD } from "../raw-client.ts";

/** Drivers of the administrator, and of a user with one grant in the database `shop`. */
export async function rootAndClerk(
  world: AccountWorld,
  access: "write" | "admin",
  collection: string,
): Promise<[root: MongoClient, clerk: MongoClient]> {
  await world.change({ action: "setRole", name: "clerk", grants: [{ access, collection }] });
  await world.addUser("ann", ["clerk@shop"]);
  const connect = (username: string): Promise<MongoClient> =>
    world.connect({ auth: { username, password: PASSWORD } });
  return Promise.all([connect("root"), connect("ann")]);
}
