/**
 * A node of the first version.
 *
 * @module
 */
import { main } from "@synod/synod/cli"
import { versions } from "./versions.ts"

main({ services: versions.first })
