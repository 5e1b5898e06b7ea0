/**
 * Members that take turns in nested groups.
 *
 * @module
 */

/** The names of the groups that a member is in, the outermost first. */
export type Path = ReadonlyArray<unknown>

/** Groups take turns, and so do the subgroups or members of each. All paths must have the same length. */
export class RoundRobin<Member> {
  /** Invariant: none of them is empty. */
  private readonly groups = new Map<unknown, RoundRobin<Member>>()
  private readonly members = new Set<Member>()

  get isEmpty(): boolean {
    return this.groups.size + this.members.size === 0
  }

  /** The member that has the next turn, if there is one. */
  get next(): Member | undefined {
    for (const group of this.groups.values()) return group.next
    for (const member of this.members) return member
    return undefined
  }

  /** Adds a member behind the others of its group, unless it is already there. */
  add(path: Path, member: Member): void {
    if (path.length === 0) return void this.members.add(member)
    const [name, ...rest] = path
    const group = this.groups.get(name) ?? new RoundRobin<Member>()
    this.groups.set(name, group)
    group.add(rest, member)
  }

  /** Removes a member, and returns whether it was there. Its groups then wait until each other one has had a turn. */
  remove(path: Path, member: Member): boolean {
    if (path.length === 0) return this.members.delete(member)
    const [name, ...rest] = path
    const group = this.groups.get(name)
    if (group?.remove(rest, member) !== true) return false
    this.groups.delete(name)
    if (!group.isEmpty) this.groups.set(name, group)
    return true
  }
}
