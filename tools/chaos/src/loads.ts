// What other tools load and confine processes with.
export { sendHalfFrame } from "./half-frame.ts";
export { MemoryGroup } from "./memory-group.ts";
export { Sandbox } from "./sandbox.ts";
export { SmallGets, type SmallGetsReport } from "./small-gets.ts";
export { createCpuGroup } from "./control-group.ts";
