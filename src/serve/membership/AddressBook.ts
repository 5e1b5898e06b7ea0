/**
 * Where a node finds the others.
 *
 * @module
 */
import * as Location from "../../model/Location.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import { contactOf, type Member } from "../settings/Member.ts"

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
    const { listed } = this
    const isTakenOver = (guest: Member) =>
      listed.some(({ host, id, peerPort }) => id !== guest.id && host === guest.host && peerPort === guest.peerPort)
    const guests = [...this.guests.values()].filter((guest) => !isTakenOver(guest))
    return [...listed.filter(({ id }) => !guests.some((guest) => guest.id === id)), ...guests]
  }

  /** The address of a node; its last one if it has left. */
  find(id: NodeId): Member | undefined {
    const { view } = this
    const set = this.settings.find((member) => member.id === id)
    if (set !== undefined && !View.hasLeft(view, contactOf(set))) return set
    const contact = View.find(View.nodesOf(view), id) ?? view.vacated.findLast(({ node }) => node === id)
    const location = contact && Location.parse(contact.address)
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

  /**
   * Notes the address that a peer gives for itself, unless this node knows better. The settings may know a peer by
   * another spelling of an address that it has left. They lose if the peer confirms the address of the view.
   */
  meet(id: NodeId, view: number, address: string): void {
    const listed = View.find(View.nodesOf(this.view), id)
    const location = Location.parse(address)
    const hasMoved = View.find(this.view.vacated, id) !== undefined
    const isNews = listed === undefined || (listed.address === address ? hasMoved : view > this.view.number)
    if (location === undefined) return
    const known = listed && this.find(id)
    if (known !== undefined && Location.format(known) === address) return this.dismiss(id)
    if (!isNews) return
    this.guests.set(id, { id, ...location })
    this.onChange()
  }

  /** Forgets the address of a guest. */
  dismiss(id: NodeId): void {
    if (this.guests.delete(id)) this.onChange()
  }
}
