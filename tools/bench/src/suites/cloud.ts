import { acrossMeasure } from "../measures/across.ts";
import { manyNodes } from "../measures/many-nodes.ts";
import { tenantMeasures } from "../measures/tenants.ts";
import { type Suite } from "../suite.ts";

/** KVS as a service. */
export const cloudSuite: Suite = {
  name: "cloud",
  description:
    "a service: what tenants cost, what a hundred nodes cost the leader, and reads on replicas",
  measures: [...tenantMeasures(), acrossMeasure(), ...manyNodes()],
};
