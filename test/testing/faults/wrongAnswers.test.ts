import { expect, it } from "@effect/vitest"
import { Attested, statements, Submit } from "../../../src/replicated/wire/signed.ts"
import { misanswering } from "../../../src/testing/faults/Liar.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"
import { a } from "./fixture.ts"

const keys = simulatedKeys(a)
const name = { key: "client", number: 3 }

const attested = (text: string) =>
  Attested({ id: 1, text, signature: keys.sign(statements.answers(name, keys.digest(text))) })

it("A wrong answer has the signature that a right one with its text would have", () => {
  const { answer, asked } = misanswering(keys, () => ["wrong"])
  asked(Submit({ id: 1, bundle: { text: JSON.stringify({ ...name, requests: [] }), signature: "" } }))
  expect(answer(attested('["right"]'))).toEqual(attested('["wrong"]'))
})
