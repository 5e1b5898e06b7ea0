import { expect, it } from "vitest"
import { decodeResponses, encodeResponse } from "../../../src/replicated/wire/frames.ts"
import { Answered, type Exit } from "../../../src/replicated/wire/messages.ts"

const exit: Exit = { _tag: "Success", value: { text: `a "quoted" ]}, text` } }

it.each([[[]], [[{ queries: [1, 2], exit }, { queries: [3] }]]])(
  "a part of a round arrives as it was sent",
  (answers) => {
    const response = Answered({ id: 7, exit, ageMs: 0, part: { answers, isComplete: answers.length > 0 } })
    expect(decodeResponses(`[${encodeResponse(response)}]`)).toEqual([response])
  },
)
