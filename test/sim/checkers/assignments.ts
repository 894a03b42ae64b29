/** What a running member believes. */
export interface MemberView {
  readonly name: string
  /** Not positive while the member is outside the group. */
  readonly epoch: number
  /** The existing partitions of the topics that it subscribes to. */
  readonly subscribed: readonly string[]
  readonly owned: readonly string[]
}

/**
 * Assignments settle: without faults, all members reach one epoch, and each subscribed partition belongs to one of its
 * subscribers; in a share group to at least one. Returns the first difference, or null.
 */
export function findUnsettled(members: readonly MemberView[], isShared: boolean): string | null {
  for (const { name, epoch, subscribed, owned } of members) {
    const first = members[0]!
    if (epoch <= 0) return `${name} is not in the group`
    if (epoch !== first.epoch) return `${name} has epoch ${epoch}, but ${first.name} has ${first.epoch}`
    const foreign = owned.find(partition => !subscribed.includes(partition))
    if (foreign !== undefined) return `${name} has ${foreign} without a subscription`
    for (const partition of subscribed) {
      const owners = members.filter(member => member.owned.includes(partition)).map(member => member.name)
      if (owners.length === 0) return `nobody has ${partition}`
      if (owners.length > 1 && !isShared) return `${owners.join(' and ')} have ${partition}`
    }
  }
  return null
}
