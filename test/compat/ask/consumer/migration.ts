/** Groups that change between the classic and the consumer protocol. */
import { inVersions, type Step } from '../step.js'
import { ALL, assignment, group, owning, subscription } from './requests.js'

const SAVE: Step = { save: { classic: '/memberId' } }
const ID = '$classic'
/** The broker generates the ids of classic members, and they determine the order. */
const ANY_ORDER: Step = { sort: ['partitions', 'members'] }
/** A member id that sorts after every generated one. */
const LAST = '~'

export function migrationSteps(): Step[] {
  return [...emptySteps(), ...onlineSteps(), ...refusedSteps(), ...mixedSteps(), ...staticSteps()]
}

/** A stable classic group with one member. */
function classicGroup(g: ReturnType<typeof group>, join: object = {}, bytes = assignment(ALL)): Step[] {
  return [
    ...g.prepare(),
    g.classicJoin('', join, { ...SAVE, version: 'groupInstanceId' in join ? 9 : 3 }),
    g.classicSync(ID, 1, { assignments: [{ memberId: ID, assignment: bytes }] }),
  ]
}

function emptySteps(): Step[] {
  const g = group('cg-empty')
  return [
    ...g.prepare(),
    ...[g.commit('', -1, [0]), g.describe(), g.beat('a', 1), g.beat('a', -1), g.join('a'), g.fetch('a', 2)],
    ...[g.beat('a', -1), g.classicBeat('a', 2), g.classicSync('a', 2), g.classicLeave({ memberId: 'a' })],
    ...[g.classicJoin('', {}, { ...SAVE, version: 3 }), g.describe(), g.classicLeave({ memberId: ID })],
    ...[g.join('a'), g.fetch('a', 2), g.beat('a', -1), g.delete()],
  ]
}

function onlineSteps(): Step[] {
  const g = group('cg-online')
  return [
    ...classicGroup(g),
    ...[g.join(LAST, { subscribedTopicRegex: '(' }), g.classicDescribe()],
    ...[g.join(LAST), g.describe(ANY_ORDER), g.classicDescribe(), g.classicBeat(ID, 1), g.classicSync(ID, 1)],
    ...[g.commit(ID, 1, ALL, 7), g.commit(ID, 2, ALL), g.commit(ID, 0, ALL), g.fetch(ID, 2)],
    ...[g.classicJoin(ID, subscription(ALL)), g.classicSync(ID, 1), g.classicBeat(ID, 1), g.beat(LAST, 2)],
    ...[g.classicJoin(ID, subscription([0, 1, 2])), g.classicSync(ID, 2), g.classicBeat(ID, 2), g.beat(LAST, 2)],
    ...[g.commit(ID, 1, [0]), g.commit(ID, 1, [5]), g.describe(ANY_ORDER)],
    ...[g.beat(LAST, -1), g.describe(), g.classicDescribe(), g.classicBeat(ID, 2), g.classicJoin(ID)],
    ...[g.join(LAST, {}, { ignore: ['assignment'] }), g.classicSync(ID, 3), g.classicBeat(ID, 3)],
    ...[g.classicLeave({ memberId: ID }), g.beat(LAST, -1), g.delete()],
  ]
}

function refusedSteps(): Step[] {
  const cases = [
    { join: { protocolType: 'connect' } },
    { join: { protocols: [{ name: 'range', metadata: { hex: '00' } }] } },
    { bytes: { hex: '000100' } },
    { bytes: { hex: 'ffff00000000ffffffff' } },
    { bytes: assignment(ALL, Buffer.from('custom')) },
  ]
  return cases.flatMap(({ join, bytes }, index) => {
    const g = group(`cg-refused-${index}`)
    return [
      ...classicGroup(g, join, bytes),
      g.join('a'),
      g.classicBeat(ID, 1),
      g.classicLeave({ memberId: ID }),
      g.delete(),
    ]
  })
}

function mixedSteps(): Step[] {
  const g = group('cg-mixed')
  const wrong = [
    { protocolType: 'connect' },
    { protocols: [] },
    { protocols: [{ name: 'range', metadata: { hex: '00' } }] },
  ]
  return [
    ...g.prepare(),
    ...[g.join('a'), g.classicBeat('a', 2), g.classicSync('a', 2), g.classicBeat('x', 2), g.classicSync('x', 2)],
    ...wrong.flatMap(more => [5, 9].map(version => g.classicJoin('c', more, { version }))),
    ...inVersions(4, 9, version => g.classicJoin('', {}, { version })),
    ...inVersions(0, 9, version => [g.classicJoin('c', subscription([], version), { version }), g.classicSync('c', 3)]),
    ...[g.classicJoin('d', subscription([], 3, 'other')), g.classicJoin('c', { groupInstanceId: 'i' })],
    ...[g.classicBeat('c', 2), g.classicBeat('c', 3, { groupInstanceId: 'i' }), g.classicSync('c', 4)],
    ...['consumer', 'x'].flatMap(protocolType =>
      ['range', 'x'].map(protocolName => g.classicSync('c', 3, { protocolType, protocolName })),
    ),
    ...[g.classicBeat('c', 3), g.beat('a', 2, owning([])), g.classicBeat('c', 3), g.classicJoin('c')],
    ...[
      g.classicSync('c', 3),
      g.describe(),
      g.classicJoin('d'),
      g.classicLeave({ memberId: 'a' }),
      g.classicDescribe(),
    ],
    ...[g.classicLeave({ memberId: 'c' }, { memberId: 'd' }), g.delete()],
  ]
}

function staticSteps(): Step[] {
  const g = group('cg-static-classic')
  const classic = { groupInstanceId: 'i' }
  const modern = { instanceId: 'i' }
  return [
    ...classicGroup(g, classic),
    ...[g.join('a', modern), g.describe(), g.classicBeat(ID, 1, classic), g.classicJoin(ID, classic)],
    ...[
      g.classicJoin('', classic, SAVE),
      g.classicDescribe(),
      g.classicSync(ID, 1, classic),
      g.classicBeat(ID, 1, classic),
    ],
    ...[g.join(LAST), g.classicJoin('', classic, SAVE), g.classicSync(ID, 2, classic), g.describe(ANY_ORDER)],
    ...[g.classicLeave(classic, { memberId: LAST }), g.delete()],
  ]
}
