/** `synod`, with the simulated days of Effect's workflows and shards as further subjects of `simulate`. */
import { main } from "@synod/synod/cli"
import { subjects } from "@synod/synod/effect"

if (import.meta.main) main({ subjects })
