import { balance, balanceWithKill, grow } from './balance.js'
import { loseDisk, loseDynamicVoter, loseStaticVoter, replaceDisk } from './disks.js'
import { cancel, changeFactor, moveBetweenDisks, reassign, reassignSlowly } from './partitions.js'
import { addVoter, drainAndReturn, remove, removeWithKill } from './shrink.js'
import type { Site } from './site.js'
import { restartWithRefusal, rollBack, upgrade, upgradeAgain } from './upgrade.js'

/** An operation of the cluster's life. It may return a remark for the output. */
export interface Step {
  /** The name for --skip. */
  readonly key: string
  readonly name: string
  readonly run: (site: Site) => Promise<unknown>
}

const step = (key: string, name: string, run: Step['run']): Step => ({ key, name, run })

/** Node 4 is a broker and a controller that does not vote at first. Node 5 is only a broker. */
const GROW = [
  step('grow', 'two nodes join', grow),
  step('balance', 'balance fills them, although it is killed halfway', balanceWithKill),
  step('throttle', 'a move keeps to its throttle', reassignSlowly),
]
const FACTOR = step('factor', 'a replication factor goes up and down', changeFactor)
const SAFE_TO_STOP = step('restart', 'safe-to-stop refuses a second node, and waits for the first', restartWithRefusal)
const ADD_VOTER = step('voter', 'add-voter adds a fourth voter', site => addVoter(site, site.cluster.node(4)))
const SHRINK = [
  step('remove', 'remove takes a broker out, although the controller is killed halfway', site =>
    removeWithKill(site, site.cluster.node(5)),
  ),
  step('remove-voter', 'remove takes the active controller out', async site =>
    remove(site, await site.cluster.quorumLeader()),
  ),
  step('even', 'balance evens out the remaining nodes', balance),
]

/** `earlier`: the command of the version with which the nodes start; null for this one. */
export function stepsForOttla(earlier: string | null): readonly Step[] {
  const versions = (program: string) => [
    step('upgrade', 'a rolling upgrade', upgrade),
    step('rollback', 'all nodes go back to the earlier version', site => rollBack(site, program)),
    step('upgrade-again', 'a second rolling upgrade, and a scrub', upgradeAgain),
  ]
  return [
    ...(earlier === null ? [SAFE_TO_STOP] : versions(earlier)),
    ...GROW,
    step('disk', 'a disk is drained and replaced', site => replaceDisk(site, site.cluster.node(2))),
    step('lost-disk', 'a disk is lost', site => loseDisk(site, site.cluster.node(5))),
    step('lost-static', 'the active controller of the static quorum loses its metadata disk', loseStaticVoter),
    FACTOR,
    ADD_VOTER,
    step('lost-dynamic', 'the active controller of the dynamic quorum loses its metadata disk', loseDynamicVoter),
    ...SHRINK,
  ]
}

export const STEPS_FOR_KAFKA: readonly Step[] = [
  SAFE_TO_STOP,
  ...GROW,
  FACTOR,
  step('reassign', "reassign follows Kafka's file, with log directories", reassign),
  step('move', 'move puts replicas on another disk', site => moveBetweenDisks(site, site.cluster.node(2))),
  step('cancel', 'cancel takes moves and throttles back', cancel),
  step('drain', 'drain empties a node, and uncordon lets it fill again', site =>
    drainAndReturn(site, site.cluster.node(3)),
  ),
  ADD_VOTER,
  ...SHRINK,
]
