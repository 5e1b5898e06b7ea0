import { Schema } from "effect"
import { expect, it } from "vitest"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { clashAmong } from "../../../src/protocols/reconfiguration/claims.ts"
import type { Protocol } from "../../../src/protocols/reconfiguration/Setup.ts"
import { options } from "../log/Replicas.ts"
import { protocols } from "./cluster.ts"

const withField = (field: string): Protocol => ({
  name: "mine",
  engineOf: (options) => {
    const engine = raft.engineOf(options)
    return { ...engine, role: { ...engine.role, fields: { ...engine.role.fields, [field]: Schema.BigInt } } }
  },
})

it.each([
  ["a field of its own", withField("mine"), undefined],
  ["a name that is taken", raft, `two protocols are named "raft": give each a name of its own`],
  ["a field of views", withField("disk"), `"mine" has a field "disk", which views reserve: rename it`],
  [
    "another's field",
    withField("term"),
    `"mine" and "raft" both have a field "term", with different Schemas: rename it`,
  ],
])("a further protocol with %s", (_, protocol, clash) => {
  expect(clashAmong([...protocols, protocol], options(3))).toBe(clash)
})
