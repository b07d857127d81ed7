import { tenantSubject } from "./served-subjects.ts";
import { testSubject } from "./test-subject.ts";

testSubject(tenantSubject());
