/** A program with a mistake that only a type check would find. */
import { main } from "../../../src/cli/mod.ts"

main(JSON.parse(`{ "title": "Shop", "service": [] }`))
