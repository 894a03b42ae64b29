from kafka import KafkaConsumer
from work import SERVERS, work

for message in KafkaConsumer("orders", bootstrap_servers=SERVERS, group_id="billing", auto_offset_reset="earliest"):
    work(message.key)
