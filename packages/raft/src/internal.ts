/** For the other packages of KVS. These names may change in any release. */
export { writeSoleVoter } from "./store/sole-voter.ts";
export { startService } from "./service/start-service.ts";
export { recoverFolder } from "./service/recover-folder.ts";
