import { expect, test } from "vitest";
import { open } from "../../../wiring/index.ts";

test("filters, updates and projections know named time zones", async () => {
  await using database = await open(":memory:");
  const events = database.collection("events");
  await events.insert({ _id: "a", at: new Date("2021-07-01T10:00Z") });
  const hour = { $hour: { date: "$at", timezone: "Europe/Berlin" } };
  const filter = { $expr: { $eq: [hour, 12] } };

  await events.updateOne(filter, [{ $set: { stored: hour } }]);
  const found = await events.find({ filter, projection: { stored: 1, computed: hour } }).toArray();

  expect(found).toEqual([{ _id: "a", stored: 12, computed: 12 }]);
});
