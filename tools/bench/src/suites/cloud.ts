import { manyNodes } from "../measures/many-nodes.ts";
import { type Suite } from "../suite.ts";

/** KVS as a service. */
export const cloudSuite: Suite = {
  name: "cloud",
  description:
    "a service: what a hundred nodes cost the leader, and reads on more and more replicas",
  measures: [...manyNodes()],
};
