import { posix } from "node:path"
import { isSource, perFile, type Rule } from "./rule.ts"
import { type Room, roomOf } from "./rooms.ts"
import { importedBy, lineOf, nodesOf, parse } from "./syntax.ts"

const table = "the table in test/tidiness/rooms.ts"

/** The folder of a protocol. */
const protocolOf = (path: string): string | undefined => /^src\/protocols\/([^/]+)\//.exec(path)?.[1]

/** The folders with the common parts, which all protocols may use. */
const common = ["log", "commit", "consensus", "register"]

const isBetweenProtocols = (path: string, target: string): boolean => {
  const [from, to] = [protocolOf(path), protocolOf(target)]
  // The one exception: this file runs the roles of Paxos, so that members can decide their views without a copy of it.
  if (path === "src/protocols/primary-backup/Decree.ts" && to === "paxos") return false
  return from !== undefined && to !== undefined && to !== from && !common.includes(to)
}

const refuse = (room: Room, path: string, specifier: string): { fault: string; cure: string } | undefined => {
  if (specifier.startsWith("@synod/synod")) {
    return { fault: `imports the package itself ("${specifier}")`, cure: "import the file by its relative path" }
  }
  if (!specifier.startsWith(".")) return
  const target = posix.join(posix.dirname(path), specifier)
  if (isBetweenProtocols(path, target)) {
    return {
      fault: `is in protocol ${protocolOf(path)} and imports ${target}, which is in another`,
      cure: "move what both need into src/protocols, or into src/protocols/log",
    }
  }
  const targetRoom = roomOf(target)
  if (targetRoom !== undefined && (targetRoom === room || room.imports.includes(targetRoom.name))) return
  return {
    fault: `is in ${room.name} and imports ${target}, which is in ${targetRoom?.name ?? "no room"}`,
    cure: `${room.name} may import ${room.imports.join(", ")} (${table}); move down what both need`,
  }
}

/** Which rooms may import which. A lower room never imports from a higher one, not even a type. */
export const arrows: Rule = perFile("imports follow the arrows of the design", isSource, function* (file) {
  const room = roomOf(file.path)
  if (room === undefined) {
    yield { line: 1, fault: "is in no room", cure: `move it into a room, or add its room to ${table}` }
    return
  }
  for (const node of nodesOf(parse(file))) {
    const specifier = importedBy(node)
    const refused = specifier === undefined ? undefined : refuse(room, file.path, specifier)
    if (refused !== undefined) yield { line: lineOf(node), ...refused }
  }
})
