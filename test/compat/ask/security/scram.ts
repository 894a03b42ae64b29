import { allow, deny } from '../../../support/acls.js'
import { ask, type Step } from '../step.js'
import { setAcls, untilApplied } from './acls.js'

const credential = (name: string, more: object = {}) => {
  return { name, mechanism: 1, iterations: 4096, salt: btoa('salt'), saltedPassword: btoa('p'.repeat(32)), ...more }
}
const deletion = (name: string, mechanism = 1) => ({ name, mechanism })

function alter(upsertions: readonly object[], deletions: readonly object[] = [], more: Step = {}): Step {
  return ask('AlterUserScramCredentials', 0, { upsertions, deletions }, more)
}

/** Kafka's order of mechanisms changes with each start. */
function describe(names: readonly string[] | null, more: Step = {}): Step {
  const users = names?.map(name => ({ name })) ?? null
  return ask('DescribeUserScramCredentials', 0, { users }, { sort: ['credentialInfos'], ...more })
}

const NAMES = [
  'zoe',
  'a,b=c',
  'ü',
  ' ',
  '*',
  'User:x',
  'n'.repeat(300),
  ...Array.from({ length: 12 }, (_, n) => `u${n}`),
]

export function scramSteps(): Step[] {
  return [
    ...[null, [], ['ann'], ['']].map(names => describe(names)),
    alter([]),
    ...[0, 3, -1].flatMap(mechanism => [
      alter([credential('ann', { mechanism })]),
      alter([], [deletion('ann', mechanism)]),
    ]),
    ...[1, 2].flatMap(mechanism =>
      [-1, 0, 4095, 16385, 16384, 4096 * mechanism].map(iterations =>
        alter([credential('ann', { mechanism, iterations })]),
      ),
    ),
    alter([credential('', { mechanism: 0 })]),
    alter([], [deletion('')]),
    alter([], [deletion('ben')]),
    alter([credential('ben', { saltedPassword: '' })], [], { about: 'an empty salted password' }),
    alter([credential('ben', { salt: '' })]),
    alter([credential('ben', { saltedPassword: btoa('short') })]),
    alter([], [deletion('ben', 2)]),
    ...repeatedUserSteps(),
    alter(
      [...NAMES.map(name => credential(name)), credential('weak', { iterations: 1 })],
      [deletion('ben'), deletion('cy')],
    ),
    ...untilApplied(),
    ...[null, [], ['ann'], ['ANN'], ['ben', 'ann'], ['ann', 'zoe', 'ann'], ['cy', 'cy'], NAMES].map(names =>
      describe(names),
    ),
    ...permissionSteps(),
    alter(
      [],
      [...NAMES, 'ann'].map(name => deletion(name)),
    ),
    ...untilApplied(),
    describe(null),
    alter([], [deletion('ann', 2)], { controller: true }),
    ...setAcls([]),
    describe(null),
  ]
}

function repeatedUserSteps(): Step[] {
  const [valid, invalid] = [credential('cy'), credential('cy', { iterations: 1 })]
  return [
    alter([valid, valid, valid]),
    alter([valid, credential('cy', { mechanism: 2 })]),
    alter([valid, invalid]),
    alter([invalid, valid]),
    alter([valid], [deletion('cy')]),
    alter([credential('ann')], [deletion('ann', 2)]),
    alter([], [deletion('ann'), deletion('ann', 2)]),
  ]
}

function permissionSteps(): Step[] {
  return [
    ...setAcls([
      allow('alice', 'ALTER', 'CLUSTER'),
      allow('bob', 'DESCRIBE', 'CLUSTER'),
      allow('carol', 'ALL', 'CLUSTER'),
      deny('carol', 'DESCRIBE', 'CLUSTER'),
    ]),
    ...['alice', 'bob', 'carol', 'nobody'].flatMap(user => [
      describe(['ann', user], { user }),
      describe([], { user }),
      ...[false, true].map(controller => alter([credential('zoe'), credential('ann')], [], { user, controller })),
    ]),
  ]
}
