import { diskSubject } from "./disk-subject.ts";
import { sampleOf, testSubject } from "./test-subject.ts";

testSubject(sampleOf(diskSubject({ shortcutsOff: ["all"] })));
