/** Uses parts that need files of the package: the scripts and the page of the console. */
module.exports = async function use(startBroker) {
  const topics = { orders: { config: { 'compression.type': 'zstd' } } }
  const kafka = await startBroker({ console: true, topics, records: { orders: ['ink'] } })
  const [{ value }] = await kafka.records('orders')
  const { status } = await fetch(kafka.consoleUrl, { method: 'HEAD' })
  console.log(`${value} ${status}`)
  await kafka.close()
}
