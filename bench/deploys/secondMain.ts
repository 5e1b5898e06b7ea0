/**
 * A node of the second version.
 *
 * @module
 */
import { main } from "@synod/synod/cli"
import { versions } from "./versions.ts"

main({ services: versions.second })
