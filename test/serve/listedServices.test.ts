/** The list of services that a program gives to `main`. */
import { expect, it } from "@effect/vitest"
import { ReplicatedService } from "@synod/synod"
import { Counter, CounterServer } from "../../examples/actors/counter.ts"
import { problemWithServices } from "../../src/serve/listedServices.ts"
import { builtIn } from "../../src/serve/services.ts"

it("a contract in place of its implementation is refused, with the cure", () => {
  expect(problemWithServices([...builtIn, CounterServer])).toBeUndefined()
  expect(problemWithServices([Counter])).toContain("list the result of Actor.implement(Counter, …)")
  const contract = ReplicatedService.contract("Tally", { rpcs: Counter.rpcs })
  expect(problemWithServices([contract])).toContain("ReplicatedService.implement(Tally, …)")
  expect(problemWithServices([CounterServer, undefined])).toContain('item 2 of "services" is not a service')
})
