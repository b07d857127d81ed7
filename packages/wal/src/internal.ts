export { clearSegmentMark } from "./segment-format.ts";
