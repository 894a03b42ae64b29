const { setupBroker, setupCluster } = require('ottla/jest')

describe.each([
  ['setupBroker', setupBroker],
  ['setupCluster', setupCluster],
])('%s', (_, setup) => {
  const kafka = setup({ clock: 'virtual', records: { letters: ['a'] } })
  const timeout = '30s'
  beforeEach(() => {
    jest.useFakeTimers()
    return kafka.reset()
  })
  afterEach(() => jest.useRealTimers())
  // The broker closes after the other hooks, in which clients disconnect.
  afterAll(async () => expect(await kafka.records('letters', { timeout })).toHaveLength(2))

  test.each(['b', 'c'])('the controls work with fake timers: %s', async letter => {
    await kafka.produce('letters', { key: Uint8Array.of(107), value: { letter } }, { timeout })
    const snapshot = await kafka.snapshot()
    await kafka.clock.advance('8d')
    expect(await kafka.records('letters', { timeout })).toEqual([])
    await kafka.restore(snapshot)
    expect(await kafka.records('letters', { timeout })).toStrictEqual([
      { key: null, value: 'a' },
      { key: 'k', value: `{"letter":"${letter}"}` },
    ])
    await expect(kafka.consumed('nobody', { timeout: 50 })).rejects.toThrow('nobody')
  })
})

describe('after its block', () => {
  let kafka
  describe('a broker', () => {
    kafka = setupBroker()
    test('has served', () => expect(kafka.produce('letters', 'a')).resolves.toHaveLength(1))
  })
  test('it is closed', () => expect(() => kafka.port).toThrow(/closed/))
})
