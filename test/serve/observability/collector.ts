/** A server that records its requests, in place of OpenTelemetry's collector. */
import { createServer } from "node:http"
import { text } from "node:stream/consumers"
import { onTestFinished } from "vitest"

/** Listens until the test has finished. Returns the server's address. */
export const collect = (take: (path: string, body: string) => void): Promise<string> => {
  const server = createServer(async (request, response) => {
    take(request.url ?? "", await text(request))
    response.setHeader("content-type", "application/json").end("{}")
  })
  onTestFinished(() => void server.close())
  return new Promise((resolve) => {
    server.listen(0, "127.0.0.1", () => {
      const address = server.address()
      resolve(`http://127.0.0.1:${typeof address === "object" ? address?.port : ""}`)
    })
  })
}
