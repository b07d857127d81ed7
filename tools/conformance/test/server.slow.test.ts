import { serverSubject } from "./served-subjects.ts";
import { sampleOf, testSubject } from "./test-subject.ts";

testSubject(sampleOf(serverSubject("--network-thread", "off")));
