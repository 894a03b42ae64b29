import { privateTag } from './private-tag.js'

/** The longest topic name, a colon and the longest value of an option. */
const FENCE_BYTES_MAX = 249 + 1 + 32_767

/** The field holds `TOPIC:WRITER` in UTF-8. The writer has the format of the topic config `ottla.copy.writer`. */
export const COPY_FENCE_TAG = privateTag<{ readonly topic: string; readonly writer: string }>(30_100, {
  encode: ({ topic, writer }) => Buffer.from(`${topic}:${writer}`),
  decode(data) {
    const match = data.length > FENCE_BYTES_MAX ? null : /^([\w.-]{1,249}):(.*)$/s.exec(data.toString())
    return match && { topic: match[1]!, writer: match[2]! }
  },
})
