import { acrossMeasure } from "../measures/across.ts";
import { manyNodes } from "../measures/many-nodes.ts";
import { tenantMeasures } from "../measures/tenants.ts";
import { type Suite } from "../suite.ts";

/** KVS as a service. */
export const cloudSuite: Suite = {
  name: "cloud",
  description: "a service: what tenants, transactions over two servers and a hundred nodes cost",
  measures: [...tenantMeasures(), acrossMeasure(), ...manyNodes()],
};
