/** Text files from different editors. */
import { expect, it } from "vitest"
import { decode } from "../../src/internal/text.ts"

const text = `# Zürich\nnode = "a"\n`

const utf16 = (text: string, mark: string, isBigEndian: boolean) => {
  const bytes = new DataView(new ArrayBuffer(2 * (mark + text).length))
  for (const [at, unit] of Array.from(mark + text).entries()) bytes.setUint16(2 * at, unit.charCodeAt(0), !isBigEndian)
  return new Uint8Array(bytes.buffer)
}

const utf8 = (text: string) => new TextEncoder().encode(text)

it.each<readonly [string, Uint8Array]>([
  ["UTF-8", utf8(text)],
  ["UTF-8 with a byte-order mark", utf8(`\uFEFF${text}`)],
  ["UTF-16LE", utf16(text, "\uFEFF", false)],
  ["UTF-16BE", utf16(text, "\uFEFF", true)],
  ["UTF-16LE without a byte-order mark", utf16(text, "", false)],
  ["UTF-16BE without a byte-order mark", utf16(text, "", true)],
  ["UTF-8 with Windows' line ends", utf8(text.replaceAll("\n", "\r\n"))],
  ["UTF-8 with old Macs' line ends", utf8(text.replaceAll("\n", "\r"))],
])("%s reads the same", (_, bytes) => {
  expect(decode(bytes)).toEqual({ text, garbledLine: undefined })
})

it("finds the first line in another encoding", () => {
  const windows1252 = Uint8Array.from(`node = "a"\r\ncluster = "Zürich"\r\n`, (character) => character.charCodeAt(0))
  expect(decode(windows1252).garbledLine).toBe(2)
})

it("accepts a replacement character that is in the file", () => {
  expect(decode(utf8("a \uFFFD b")).garbledLine).toBeUndefined()
})

it("reads files of no or one byte", () => {
  expect(decode(new Uint8Array()).text).toBe("")
  expect(decode(utf8("a")).text).toBe("a")
})
