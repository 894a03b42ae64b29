import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { check, inParallel, part } from '../../harness/checks.js'
import { MATCH, number, text, texts, toggle } from '../../harness/flags.js'
import { propertiesOf } from '../../harness/node.js'
import { defineSuite } from '../../harness/suite.js'
import { isTimeOver, minutesFlag } from '../../harness/time-limit.js'
import { buildRevision } from '../../releases/builds.js'
import { builtOttla, installPrograms, withoutJava } from '../mixed/programs.js'
import { confluentPython } from '../suites/confluent.js'
import { LARGE_BYTES } from './activities.js'
import { type Life, runLife } from './cuts.js'
import { surviveClosedFile, surviveFailedSync } from './failed-sync.js'
import { leaveSpace, replayWithoutSpace } from './full-disk.js'
import { checkOtherProgram } from './other-programs.js'
import { writeSample } from './sample.js'
import { type FileSystem, installFileSystems, whyNoVolumes } from './volume.js'

/** The last release without a journal. */
const EARLIER = '0.25.0'
/** A longer life would fill its volumes. */
const CUTS_PER_LIFE_MAX = 25
const NODES = { one: 1, three: 3 }

export const suite = defineSuite({
  about: `Cuts the power of nodes with default configs. Each node has its own ext4 or XFS on a loop device. A cut freezes
the node, shuts its file system down without a flush, kills the node, and mounts the file system again. Needs Linux and
root.`,
  parts: {
    one: 'one node loses its power under load, also while it recovers',
    three: 'all of three nodes lose their power, or one of them',
    'failed-sync': 'a sync fails on a thin volume, the node restarts without a reboot, and then the power fails',
    'closed-file': 'the write-back of a segment fails after the node has closed it for lack of descriptors',
    'full-disk': 'the disk is nearly full while the node runs, and full when it starts after a kill',
    earlier: `${EARLIER} opens the directory after a clean stop, and after a power failure`,
    kafka: 'Apache Kafka does the same',
  },
  flags: {
    cuts: number('the number of cuts, which the parts one and three share', 12),
    minutes: minutesFlag('cuts', '--cuts'),
    seed: number('the seed for the moments of the cuts and for the load', 1),
    jobs: number('the number of clusters that run at the same time', 2),
    'on-disk': toggle('keep the volumes on disk instead of in memory, so that more cuts meet a running sync'),
    kill: toggle('only kill the processes at each cut, and keep their page cache'),
    program: text('NAME', `test this release, commit or main.js instead; ${EARLIER} must fail`),
    earlier: text('NAME', 'the release, commit or main.js for the part earlier', EARLIER),
    override: texts('NAME=VALUE', 'set a broker config'),
    sample: text('FILE', 'only write an archive of a directory after a power failure, for test/releases'),
    match: MATCH,
  },
  async install({ parts, flags }) {
    if ((await whyNoVolumes()) !== null) return
    await installFileSystems()
    await confluentPython()
    if (parts.includes('kafka') && flags.sample === undefined) await installPrograms()
  },
  async run(context, { flags, parts }) {
    const whyNot = await whyNoVolumes()
    if (whyNot !== null) {
      console.log(`SKIPPED: no check has run, because ${whyNot}.`)
      process.exit(0)
    }
    const fileSystems = await installFileSystems()
    if (!fileSystems.includes('xfs')) console.log('SKIPPED XFS: this kernel cannot mount it.')
    const ottla = flags.program === undefined ? builtOttla() : await findProgram(flags.program)
    const setting = { programs: withoutJava(ottla), overrides: propertiesOf(flags.override) }
    const { sample } = flags
    if (sample !== undefined)
      return await check(context, `write ${sample}`, () => writeSample(context, sample, setting))

    for (const [size, bytes] of parts.includes('failed-sync')
      ? Object.entries({ small: 16_384, large: LARGE_BYTES })
      : []) {
      const name = `a failed sync of ${size} batches loses no acknowledged record`
      await part(context, '', own => check(own, name, () => surviveFailedSync(own, bytes, setting)))
    }
    for (const dropsPages of parts.includes('closed-file') ? [false, true] : []) {
      const name = `a failed write-back of a closed file loses nothing if its pages ${dropsPages ? 'are dropped' : 'stay'}`
      await part(context, '', own => check(own, name, () => surviveClosedFile(own, dropsPages, setting)))
    }
    if (parts.includes('full-disk')) {
      await part(context, '', own =>
        check(own, 'the journal leaves the space to records', () => leaveSpace(own, setting)),
      )
      await part(context, '', own => check(own, 'a full disk is replayed', () => replayWithoutSpace(own, setting)))
    }
    if (parts.includes('earlier')) {
      await checkOtherProgram(
        context,
        { name: 'an earlier release', as: { script: await findProgram(flags.earlier) } },
        setting,
      )
    }
    if (parts.includes('kafka')) {
      const programs = { ...(await installPrograms()), ottla }
      await checkOtherProgram(context, { name: 'Kafka', as: { kind: 'kafka' } }, { ...setting, programs })
    }

    // The lives come last, so that they get the time that the other parts have left of --minutes.
    const sizes = Object.entries(NODES).filter(([name]) => parts.includes(name))
    await inParallel(planLives(sizes, fileSystems, flags), flags.jobs, life => {
      const cuts = life.minutes === undefined ? life.cuts : `up to ${life.cuts}`
      const name = `${life.name}: ${cuts} cuts on ${life.fileSystem} with seed ${life.seed} lose nothing`
      return part(context, '', own => check(own, name, () => runLife(own, life, setting)))
    })
  },
})

async function findProgram(name: string): Promise<string> {
  return existsSync(name) ? resolve(name) : (await buildRevision(name)).main
}

/**
 * Yields lives in which the sizes and the file systems alternate. They share the cuts evenly. With `minutes`, each size
 * gets one life, and more follow until the time is over.
 */
function* planLives(
  sizes: readonly [name: string, nodes: number][],
  fileSystems: readonly FileSystem[],
  flags: { cuts: number; minutes: number | undefined; seed: number; 'on-disk': boolean; kill: boolean },
): Iterable<Life> {
  if (sizes.length === 0) return
  const { minutes, 'on-disk': isOnDisk, kill: onlyKills } = flags
  const count =
    minutes === undefined ? Math.ceil(flags.cuts / sizes.length / CUTS_PER_LIFE_MAX) * sizes.length : Infinity
  for (let at = 0; at < count && (at < sizes.length || !isTimeOver(minutes)); at++) {
    const [round, index] = [Math.floor(at / sizes.length), at % sizes.length]
    const [part, nodes] = sizes[index]!
    // The seed alone chooses the file system, so that one life can be repeated. An odd step makes them alternate.
    const seed = flags.seed + 3 * round + index
    const fileSystem = fileSystems[seed % fileSystems.length]!
    const cuts = minutes === undefined ? Math.floor((flags.cuts + at) / count) : CUTS_PER_LIFE_MAX
    yield { name: `${part}-${round + 1}`, part, nodes, fileSystem, isOnDisk, onlyKills, cuts, minutes, seed }
  }
}
