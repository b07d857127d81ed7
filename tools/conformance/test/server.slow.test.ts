import { serverSubject } from "./served-subjects.ts";
import { testSubject } from "./test-subject.ts";

testSubject(serverSubject("--network-thread", "off"));
