import { expect, test } from "vitest";
import { checkCollectionName, checkDatabaseName } from "../../src/base/names.ts";

test("names of databases", () => {
  for (const name of ["a", "A-1_b", "x".repeat(64), "zürich", "ü".repeat(32), "a@b:c*"])
    checkDatabaseName(name);
  const characters = ["a.b", "a/b", "a\\b", "a b", 'a"b', "a$b", "a\n", "a\u202E", "\ud800"];
  for (const name of ["", "..", "*", "x".repeat(65), "ü".repeat(33), ...characters]) {
    expect(() => checkDatabaseName(name), name).toThrow("BAD_DATABASE_NAME");
  }
});

test("names of collections", () => {
  for (const name of ["a", "users.v2", "my list", "größe/😀", "x".repeat(255)])
    checkCollectionName(name);
  const controls = ["a\0", "a\n", "\ud800", "a\u2028", "a\u202E", "a\u2067"];
  for (const name of ["", "$x", "é".repeat(128), "x".repeat(256), ...controls]) {
    expect(() => checkCollectionName(name), name).toThrow("QUERY_BAD_NAME");
  }
});
