import { expect, test } from "vitest";
import { EdgeList } from "../src/edge-list.ts";
import { vectorOf } from "../src/vector.ts";

test("a list gives back each edge, however it has grown", () => {
  const edges = new EdgeList();
  const vertices = Array.from({ length: 1000 }, (_, at) => vectorOf({ x: at / 10, y: at % 7 }));

  for (let at = 1; at < vertices.length; at++) {
    edges.expect(100);
    edges.appendWay(vertices[at - 1]!, vertices[at]!, at % 3, at);
  }

  expect(edges.count).toBe(vertices.length - 1);
  for (let at = 1; at < vertices.length; at++) {
    const { a, b, ring, index } = edges.at(at - 1);
    expect([a, b, ring, index]).toEqual([vertices[at - 1], vertices[at], at % 3, at]);
  }
});
