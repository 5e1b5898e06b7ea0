/**
 * Checks whether a recorded history is linearizable. Run it with `deno run examples/checking.ts`; docs/checking.md explains it.
 *
 * @module
 */
import { Checking } from "@synod/synod/testing"

const recorder = new Checking.Recorder<Checking.Models.KeyValueInput, Checking.Models.KeyValueOutput>()
recorder.invoked("ada", { _tag: "Put", name: "x", value: "1" }, 0)
recorder.unknown("ada", 500)
recorder.invoked("grace", { _tag: "Get", name: "x" }, 600)
recorder.returned("grace", "1", 610)
recorder.invoked("grace", { _tag: "Get", name: "x" }, 620)
recorder.returned("grace", null, 630)

const verdict = Checking.Linearizability.check(Checking.Models.keyValue, recorder.history, { maxSteps: 1_000_000 })
console.log(Checking.format(verdict))
