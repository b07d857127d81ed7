import { tenantSubject } from "./served-subjects.ts";
import { sampleOf, testSubject } from "./test-subject.ts";

testSubject(sampleOf(tenantSubject()));
