/** The bench's counter as a Durable Object. It answers the same requests as the actor does. */

export class Counter {
  constructor({ storage }) {
    this.kv = storage.kv
  }

  /** `workerd` holds the response back until SQLite has synced the write. */
  async fetch(request) {
    const { by } = await request.json()
    const count = (this.kv.get("count") ?? 0) + by
    this.kv.put("count", count)
    return Response.json(count)
  }
}

export default {
  fetch: (request, { counters }) => counters.getByName(request.url.split("/").at(-2)).fetch(request),
}
