// Makes the machines and the clients run the published bundle, as users do. It must be imported first.
import { setup } from "../../test/support/build-bundle.ts";

setup();
