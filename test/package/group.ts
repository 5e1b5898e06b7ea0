/** `synod`, in a program that still passes the subjects of the stores. */
import { main } from "@synod/synod/cli"
import { subjects } from "@synod/synod/effect"

if (import.meta.main) main({ subjects })
