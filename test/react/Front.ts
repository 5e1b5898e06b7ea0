/** The one address of a page: it serves the page, and passes WebSockets on to a node. */
import { once } from "node:events"
import { createServer } from "node:http"
import { type AddressInfo, connect } from "node:net"
import type { Duplex } from "node:stream"
import { onTestFinished } from "vitest"

export class Front {
  /** While it is set, new sockets are refused. */
  isOffline = false
  private readonly pairs = new Set<readonly [Duplex, Duplex]>()

  /** Listens until the test has finished. */
  async listen(nodePort: number, html: string): Promise<URL> {
    const server = createServer((_, response) => response.setHeader("content-type", "text/html").end(html))
    server.on("upgrade", ({ headers, url }, page: Duplex) => {
      if (this.isOffline) return void page.destroy()
      const node = connect(nodePort, "127.0.0.1")
      const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`)
      node.write(`GET ${url} HTTP/1.1\r\n${lines.join("")}\r\n`)
      page.on("error", () => node.destroy()).pipe(node)
      node.on("error", () => page.destroy()).pipe(page)
      this.pairs.add([page, node])
    })
    await once(server.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => {
      this.cut()
      server.close()
      server.closeAllConnections()
    })
    return new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)
  }

  /** Breaks the sockets. */
  cut(): void {
    for (const socket of [...this.pairs].flat()) socket.destroy()
  }

  /** Lets the sockets fall silent, and does not tell the page. */
  mute(): void {
    for (const [page, node] of this.pairs) {
      page.unpipe(node)
      node.unpipe(page)
    }
  }
}
