import { BufferPool } from '#src/runtime/buffer-pool.js'
import { MemoryBudget } from '#src/runtime/memory-budget.js'
import { Turn } from '#src/runtime/turn.js'
import type { FrameHandler } from '#src/server/connection.js'
import { Server, type ServerLimits } from '#src/server/server.js'
import { FakeNetwork } from '../../support/network/fake-network.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { TEST_LIMITS } from '../../support/replica-broker.js'
import { VirtualClock } from '../../support/virtual-clock.js'

/** Returns a server on a fake network, and its components. `listen` opens a listener and returns its port. */
export function fakeServer<Frames extends FrameHandler>(frames: Frames, limits: Partial<ServerLimits>, memory: number) {
  const ports = { network: new FakeNetwork(), clock: new VirtualClock(), logger: keepingLogger() }
  const parts = { ...ports, frames, budget: new MemoryBudget(memory), turn: new Turn(), pool: new BufferPool() }
  const server = new Server({ ...parts, limits: { ...TEST_LIMITS, ...limits } })
  const listen = (name: string, kind: 'broker' | 'controller' = 'broker') =>
    server.listen({ name, kind, host: '', port: 0, backlog: 1 })
  return { ...parts, server, listen }
}
