import assert from 'node:assert/strict'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { encodeResponse } from '#protocol/frame.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { BrokerHeartbeat } from '#protocol/messages/broker-heartbeat.js'
import { BrokerRegistration } from '#protocol/messages/broker-registration.js'
import { DescribeLogDirs, type DescribeLogDirsResponse } from '#protocol/messages/describe-log-dirs.js'
import { listenLocally } from '../../harness/ports.js'
import { registration } from '../../src/controller/support.js'
import { connectTo } from '../../support/cluster-client.js'

const HEARTBEAT_MS = 250
const VERSION = 4

export type Hosted = DescribeLogDirsResponse['results'][number]['topics']

/** Stands in for a broker: it registers, sends heartbeats and answers DescribeLogDirs, but copies nothing. */
export async function startStandIn(id: number, controller: string, hosted: Hosted, onLatency: (ms: number) => void) {
  const port = await serve(hosted)
  const peer = await connectTo(controller)
  const listeners = [{ name: 'PLAINTEXT', host: '127.0.0.1', port, securityProtocol: 0 }]
  const { brokerEpoch, errorCode } = await peer.send(BrokerRegistration, 3, registration(id, { listeners }))
  assert.equal(errorCode, ErrorCode.NONE)
  const heartbeat = { brokerId: id, brokerEpoch, currentMetadataOffset: 1e9, wantFence: false, wantShutDown: false }
  await peer.send(BrokerHeartbeat, 0, heartbeat)
  void (async () => {
    for (await sleep(Math.random() * HEARTBEAT_MS); ; await sleep(HEARTBEAT_MS)) {
      const sentAt = performance.now()
      await peer.send(BrokerHeartbeat, 0, heartbeat)
      onLatency(performance.now() - sentAt)
    }
  })()
}

/** The large response is encoded once, so that this process stays free to time the heartbeats. */
async function serve(hosted: Hosted): Promise<number> {
  const frameOf = (topics: Hosted) => {
    const results = [{ errorCode: ErrorCode.NONE, logDir: '/data', topics, totalBytes: 1e13, usableBytes: 8e12 }]
    return Buffer.concat(encodeResponse(DescribeLogDirs, VERSION, 0, { results }))
  }
  const [all, none] = [frameOf(hosted), frameOf([])]
  const apiKeys = [{ apiKey: DescribeLogDirs.key, minVersion: VERSION, maxVersion: VERSION }]
  const server = createServer(socket => {
    socket.on('error', () => {})
    // The balancer sends one small request at a time.
    socket.on('data', (request: Buffer) => {
      const [key, version] = [request.readInt16BE(4), request.readInt16BE(6)]
      const isForAll = request[14 + request.readInt16BE(12) + 1] === 0
      const versions = () => Buffer.concat(encodeResponse(ApiVersions, version, 0, { errorCode: 0, apiKeys }))
      const frame = key === ApiVersions.key ? versions() : Buffer.from(isForAll ? all : none)
      request.copy(frame, 4, 8, 12)
      socket.write(frame)
    })
  })
  return listenLocally(server)
}
