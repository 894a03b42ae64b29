/** Keeps events in memory until Kafka has accepted them. */
class Outbox {
  #producer
  #pending = []

  constructor(producer) {
    this.#producer = producer
  }

  add(value) {
    this.#pending.push({ value })
  }

  /** Sends the pending events. If the send fails, the events stay for the next call. */
  async flush() {
    const messages = this.#pending.splice(0)
    try {
      await this.#producer.send({ topic: 'events', messages })
    } catch (error) {
      this.#pending.unshift(...messages)
      throw error
    }
  }
}

module.exports = { Outbox }
