/**
 * Where a node finds the others.
 *
 * @module
 */
import * as Location from "../../model/Location.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import type { Member } from "../settings/Member.ts"

/**
 * The addresses of the latest view that the node knows. An address in the settings overrides that of the view, unless
 * the cluster has left it. So an old settings file does no harm, and an edited one rescues a cluster whose machines have
 * all moved at once.
 */
export class AddressBook {
  view: View.View
  /** Called after each change. */
  onChange: () => void = () => {}
  /** Nodes that have left the view, or that know a later one. This node talks to them so that both can catch up. */
  private readonly guests = new Map<NodeId, Member>()
  private readonly settings: ReadonlyArray<Member>

  constructor(view: View.View, settings: ReadonlyArray<Member>) {
    this.view = view
    this.settings = settings
  }

  /** The members and learners whose addresses are known. */
  get listed(): ReadonlyArray<Member> {
    return View.nodesOf(this.view).flatMap(({ node }) => this.find(node) ?? [])
  }

  /** All nodes to stay connected to. */
  get peers(): ReadonlyArray<Member> {
    return [...this.listed.filter(({ id }) => !this.guests.has(id)), ...this.guests.values()]
  }

  /** The address of a node; its last one if it has left. */
  find(id: NodeId): Member | undefined {
    const { view } = this
    const vacated = view.vacated.filter(({ node }) => node === id)
    const set = this.settings.find((member) => member.id === id)
    if (set !== undefined && !vacated.some(({ address }) => address === Location.format(set))) return set
    const location = Location.parse((View.find(View.nodesOf(view), id) ?? vacated.at(-1))?.address ?? "")
    return location && { id, ...location }
  }

  /** Takes the addresses of a later view. */
  enter(view: View.View): void {
    if (view.number <= this.view.number) return
    for (const member of this.listed) this.guests.set(member.id, member)
    for (const { node } of View.nodesOf(view)) this.guests.delete(node)
    this.view = view
    this.onChange()
  }

  /** Notes the address that a peer gives for itself, unless this node knows better. */
  meet(id: NodeId, view: number, address: string): void {
    const listed = View.find(View.nodesOf(this.view), id)
    const location = Location.parse(address)
    const isNews = listed === undefined || (view > this.view.number && listed.address !== address)
    if (!isNews || location === undefined) return
    this.guests.set(id, { id, ...location })
    this.onChange()
  }

  /** Forgets the address of a guest that cannot be reached. */
  dismiss(id: NodeId): void {
    if (this.guests.delete(id)) this.onChange()
  }
}
