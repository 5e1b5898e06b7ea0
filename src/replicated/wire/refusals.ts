/**
 * How a page learns why a node refuses its WebSocket. A browser hides the HTTP answer from it. So if the URL has the
 * parameter `explain`, the node opens the socket, and at once closes it with the reason.
 *
 * @module
 */

export const explainParameter = "explain"

/** The status of that close frame is this plus the HTTP status of the refusal. */
export const refusalStatusBase = 4000
