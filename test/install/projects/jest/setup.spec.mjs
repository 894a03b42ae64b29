import { setupBroker } from 'ottla/jest'

const kafka = setupBroker({ records: { letters: ['a'] } })

test('reads the first records', async () => {
  expect(await kafka.records('letters')).toEqual([{ key: null, value: 'a' }])
})
