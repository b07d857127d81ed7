export { SharedFolder } from "./shared-folder.ts";
