import { randomInt } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'
import { succeeds } from '../support/assertions/outcomes.js'

/**
 * The range from which tests take their ports. The system may assign higher ports at any time, to outgoing connections
 * and to listeners on port 0. The compose files and the manual's examples use ports outside this range.
 */
const FREE_PORTS = { from: 20_000, to: 29_000 }

/**
 * Returns the first of `count` consecutive ports of the loopback interface on which nobody listens. They are reserved
 * until this process ends, so that no test in another process gets them while a server starts or restarts.
 */
export async function freePort(count = 1): Promise<number> {
  for (let attempt = 0; attempt < 1000; attempt++) {
    const first = randomInt(FREE_PORTS.from, FREE_PORTS.to - count)
    const ports = Array.from({ length: count }, (_, index) => first + index)
    const reservations = await Promise.all(ports.map(reservePort))
    if (!reservations.includes(null) && (await Promise.all(ports.map(canListen))).every(Boolean)) return first
    for (const socket of reservations) socket?.close()
  }
  throw new Error(`cannot reserve ${count} ports from ${FREE_PORTS.from} to ${FREE_PORTS.to}`)
}

/**
 * Reserves a port until the returned socket is closed or this process ends. Returns null if the port is reserved
 * already. The reservation is a UDP socket with the same port number, so a TCP listener can still use the port.
 */
export async function reservePort(port: number): Promise<Socket | null> {
  const socket = createSocket('udp4').bind(port, '127.0.0.1').unref()
  try {
    await once(socket, 'listening')
    return socket
  } catch {
    socket.close()
    return null
  }
}

/** Lets a server listen on a port of the loopback interface that the system chooses, and returns that port. */
export async function listenLocally(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

export function isListening(port: number, host = '127.0.0.1'): Promise<boolean> {
  const socket = connect(port, host)
  return succeeds(once(socket, 'connect')).finally(() => socket.destroy())
}

function canListen(port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const server = createServer()
    server.once('error', ({ code, message }: NodeJS.ErrnoException) =>
      // Windows answers EACCES for the ports that it has set aside.
      code === 'EADDRINUSE' || code === 'EACCES' ? resolve(false) : reject(new Error(message)),
    )
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
