/** Prints more than a pipe holds, right before its command fails. */
import { main } from "../../src/cli/program.ts"

const { error } = console
console.error = (...words) => {
  console.log("x".repeat(5_000_000), "end")
  error(...words)
}

main()
