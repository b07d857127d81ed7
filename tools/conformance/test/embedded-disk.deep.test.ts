import { diskSubject } from "./disk-subject.ts";
import { testSubject } from "./test-subject.ts";

testSubject(diskSubject());
