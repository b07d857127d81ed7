/** For tests that read views without a gateway. This file loads little of the rest of the package. */
export { withoutViews } from "./commands/views.ts";
