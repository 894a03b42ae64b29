/** Chains with chosen or seeded traits. A seed determines everything except the bytes of the keys and today's date. */
import { SeededRandom } from '../../support/random.js'
import { createDraft, type Draft, inDays, issue, loadKey } from './draft.js'
import { ALL, LENGTHS, NAME_CONSTRAINTS, NAMES, POLICIES, POLICY_CONSTRAINTS, type Traits, USAGES } from './traits.js'

export interface Chain {
  readonly name: string
  /** The role of the peer that shows the chain. */
  readonly role: 'client' | 'server'
  readonly key: ReturnType<typeof loadKey>
  readonly sent: readonly Buffer[]
  /** `sent` in the right order, and without what is not needed. */
  readonly path: readonly Buffer[]
  readonly trusted: readonly Buffer[]
}

/** A trait of the certificate at a level. The peer has level 0. */
export type Choice = readonly [level: number, trait: string]

type Lists = Pick<Chain, 'sent' | 'path' | 'trusted'>

const OTHER_SLOT = 20
/** Each layout changes what is sent or trusted. By default the root is trusted, and the others are sent in order. */
const LAYOUTS: Record<string, (lists: Lists, drafts: readonly Draft[]) => Partial<Lists>> = {
  'the root is sent': ({ path, trusted }) => ({ sent: [...path, ...trusted] }),
  'the order is reversed': ({ path, trusted }) => ({ sent: [path[0]!, ...trusted, ...path.slice(1).reverse()] }),
  'an authority is missing': ({ path }) => ({ sent: path.toSpliced(1, 1), path: path.toSpliced(1, 1) }),
  'a stranger is sent': ({ path }) => ({ sent: path.toSpliced(1, 0, selfSigned(createDraft(OTHER_SLOT))) }),
  'the peer is trusted': ({ path }) => ({ trusted: path.slice(0, 1), path: path.slice(0, 1) }),
  'the last one sent is trusted': ({ path }) => ({ trusted: path.slice(-1) }),
  'all authorities are trusted': ({ path, trusted }) => ({
    trusted: [...trusted, ...path.slice(1)],
    path: path.slice(0, 1),
  }),
  'only a namesake is trusted': (_, drafts) => ({ trusted: [selfSigned({ ...drafts.at(-1)!, keySlot: OTHER_SLOT })] }),
  'a namesake is trusted too': ({ trusted }, drafts) => ({
    trusted: [selfSigned({ ...drafts.at(-1)!, keySlot: OTHER_SLOT }), ...trusted],
  }),
  'the root is cross-signed': ({ path }, drafts) => {
    const sent = [...path, issue(drafts.at(-1)!, createDraft(OTHER_SLOT))]
    return { sent, path: sent, trusted: [selfSigned(createDraft(OTHER_SLOT))] }
  },
  'a cross-signature has expired': ({ path, trusted }, drafts) => ({
    sent: [...path, issue({ ...drafts.at(-1)!, until: inDays(-1) }, createDraft(OTHER_SLOT))],
    trusted: [...trusted, selfSigned(createDraft(OTHER_SLOT))],
  }),
  'an expired twin comes first': ({ path }, drafts) => ({
    sent: path.toSpliced(1, 0, issue({ ...drafts[1]!, until: inDays(-1) }, drafts[2] ?? drafts[1]!)),
  }),
}

const selfSigned = (draft: Draft) => issue(draft, draft)

function createDrafts(count: number, choices: readonly Choice[]): Draft[] {
  const drafts = Array.from({ length: count }, (_, level) => createDraft(level))
  for (const [level, trait] of choices) ALL[trait]!(drafts[level]!, drafts[level + 1] ?? drafts[level]!)
  return drafts
}

function assemble(role: Chain['role'], drafts: readonly Draft[], choices: readonly Choice[]): Chain {
  const path = drafts.slice(0, -1).map((draft, level) => issue(draft, drafts[level + 1]!))
  const name = [`${role} with ${drafts.length} levels`, ...choices.map(choice => choice.join(' '))].join(', ')
  return { name, role, key: loadKey(drafts[0]!), sent: path, path, trusted: [selfSigned(drafts.at(-1)!)] }
}

export function createChain(role: Chain['role'], levels: number, choices: readonly Choice[]): Chain {
  return assemble(role, createDrafts(levels, choices), choices)
}

/** Each trait alone: on a client, a server, an intermediate authority and a root. */
export function singleTraitChains(): Chain[] {
  return Object.keys(ALL).flatMap(trait => [
    createChain('client', 2, [[0, trait]]),
    createChain('server', 2, [[0, trait]]),
    createChain('client', 3, [[1, trait]]),
    createChain('server', 2, [[1, trait]]),
  ])
}

export function generateChain(seed: number): Chain {
  const random = new SeededRandom(seed)
  const theme = random.pick(['names', 'names', 'policies', 'lengths', 'damage', 'any', 'any'])
  const levels = random.pick(theme === 'any' ? [2, 2, 3, 3, 4, 5, 9] : [3, 3, 4, 5])
  const choices: Choice[] = []
  for (let level = levels - 1; level >= 0; level--) {
    const maybe = (chance: number, traits: Traits): void => {
      if (random.next() < chance) choices.push([level, random.pick(Object.keys(traits))])
    }
    const isMiddle = level > 0 && level < levels - 1
    if (theme === 'names') {
      maybe(isMiddle ? 0.8 : 0.05, NAME_CONSTRAINTS)
      maybe(level === 0 ? 0.9 : 0.1, NAMES)
    } else if (theme === 'policies') {
      maybe(0.85, POLICIES)
      for (const chance of [0.8, 0.4]) maybe(isMiddle ? chance : 0.1, POLICY_CONSTRAINTS)
    } else if (theme === 'lengths') {
      maybe(0.5, LENGTHS)
      maybe(0.2, USAGES)
    } else maybe(1.5 / levels, ALL)
  }
  const drafts = createDrafts(levels, choices)
  if (theme === 'damage') choices.push(...damageExtension(drafts, random))
  const chain = assemble(random.pick(['client', 'server']), drafts, choices)
  const layout = random.next() < 0.4 ? random.pick(Object.keys(LAYOUTS)) : 'in order'
  return { ...chain, ...LAYOUTS[layout]?.(chain, drafts), name: `seed ${seed}: ${chain.name}, ${layout}` }
}

/** Flips one bit in an extension, before the certificate is signed. */
function damageExtension(drafts: readonly Draft[], random: SeededRandom): Choice[] {
  const places = drafts.flatMap(({ extensions }, level) =>
    Object.entries(extensions).flatMap(([oid, one]) => [...one!.value.keys()].map(at => ({ level, oid, at }))),
  )
  if (places.length === 0) return []
  const { level, oid, at } = random.pick(places)
  const { extensions } = drafts[level]!
  const value = Buffer.from(extensions[oid]!.value)
  value[at]! ^= 1 << random.below(8)
  extensions[oid] = { value, isCritical: random.below(2) === 0 }
  return [[level, `has ${value.toString('hex')} as ${extensions[oid].isCritical ? 'critical ' : ''}${oid}`]]
}
