/** Reads server-sent events one at a time. */
import { onTestFinished } from "vitest"

type Event = readonly [name: string, data: unknown]

/** Makes a function that returns the next event, or `undefined` at the end. It reads no further than that. */
export const readerOf = ({ body, status }: Response): () => Promise<Event | undefined> => {
  if (status !== 200 || body === null) throw new Error(`the stream was refused with ${status}`)
  const reader = body.getReader()
  const decoder = new TextDecoder()
  onTestFinished(() => void Promise.allSettled([reader.cancel()]))
  let text = ""
  return async () => {
    while (true) {
      const [whole, name, data] = /^.*?event: (\w+)\ndata: ([^\n]*)\n\n/s.exec(text) ?? []
      if (whole !== undefined) {
        text = text.slice(whole.length)
        return [name!, JSON.parse(data!)]
      }
      const { done, value } = await reader.read()
      if (done) return undefined
      text += decoder.decode(value, { stream: true })
    }
  }
}
