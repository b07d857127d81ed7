export { readConsoleFiles } from "./console-files.ts";
