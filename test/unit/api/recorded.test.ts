// Replays the recorded exchanges against the API with a LocalMaster and a scripted agent, which is fast and starts no
// processes. test/conformance/recorded replays them against a real cluster.
// Guards: a main workflow.
import { recordedExchanges } from "../../conformance/recorded/suite.ts";
import { startLocalTarget } from "./support/local-target.ts";

recordedExchanges(startLocalTarget);
