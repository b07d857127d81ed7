import { clusterSubject } from "./served-subjects.ts";
import { testSubject } from "./test-subject.ts";

testSubject(clusterSubject("--network-thread", "off"));
