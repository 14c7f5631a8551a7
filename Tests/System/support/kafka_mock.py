"""librdkafka's mock cluster, which speaks Kafka's protocol on loopback ports. It has no TLS and no SASL.

kafka_scram.py adds SCRAM.
"""

import ctypes
from ctypes import POINTER, byref, c_char_p, c_int, c_int64, c_size_t, c_void_p

BROKERS, PARTITIONS = 3, 4
PRODUCER, CONSUMER = 0, 1
PARTITION_EOF, OFFSET_BEGINNING, PRODUCE_REQUEST = -191, -2, 0


class Handle(c_void_p):
    """ctypes returns a subclass as it is, and not as an int that it would pass on in 32 bits."""


class Message(ctypes.Structure):
    _fields_ = (
        ("error", c_int), ("topic", c_void_p), ("partition", c_int), ("body", c_void_p),
        ("body_size", c_size_t), ("key", c_void_p), ("key_size", c_size_t),
    )


class MockCluster:
    def __init__(self, topic):
        self._library, self._topic = ctypes.CDLL("librdkafka.so.1"), topic.encode()
        self.library_version = self._call("version_str", returns=c_char_p).decode()
        self._owner = self._client(PRODUCER, {})
        self._cluster = self._call("mock_cluster_new", self._owner, BROKERS, returns=Handle)
        self.servers = self._call("mock_cluster_bootstraps", self._cluster, returns=c_char_p).decode()
        assert self._call("mock_topic_create", self._cluster, self._topic, PARTITIONS, BROKERS) == 0

    def _call(self, name, *arguments, returns=c_int):
        function = self._library[f"rd_kafka_{name}"]
        function.restype = returns
        return function(*arguments)

    def _client(self, kind, properties):
        conf, text = self._call("conf_new", returns=Handle), ctypes.create_string_buffer(512)
        error = (text, c_size_t(len(text)))
        for name, value in {"log_level": "0", **properties}.items():
            assert self._call("conf_set", conf, name.encode(), value.encode(), *error) == 0, text.value
        client = self._call("new", kind, conf, *error, returns=Handle)
        assert client, text.value
        return client

    def set_up(self, is_up):
        for broker in range(1, BROKERS + 1):
            assert self._call(f"mock_broker_set_{'up' if is_up else 'down'}", self._cluster, broker) == 0

    def fail_next_produce(self, code):
        self._call("mock_push_request_errors", self._cluster, PRODUCE_REQUEST, c_size_t(1), code)

    def fail_topic(self, topic, code):
        self._call("mock_topic_set_error", self._cluster, topic.encode(), code)

    def read(self):
        """(id, key, body) of all records, partition by partition. The mock keeps 5 MB of each."""
        properties = {"bootstrap.servers": self.servers, "enable.partition.eof": "true", "fetch.wait.max.ms": "5"}
        consumer = self._client(CONSUMER, properties)
        topic = self._call("topic_new", consumer, self._topic, None, returns=Handle)
        try:
            for partition in range(PARTITIONS):
                assert self._call("consume_start", topic, partition, c_int64(OFFSET_BEGINNING)) == 0
            return [record for partition in range(PARTITIONS) for record in self._records(topic, partition)]
        finally:
            for partition in range(PARTITIONS):
                self._call("consume_stop", topic, partition)
            self._call("topic_destroy", topic)
            self._call("destroy", consumer)

    def _records(self, topic, partition):
        while True:
            pointer = self._call("consume", topic, partition, 60_000, returns=POINTER(Message))
            assert pointer, "the mock cluster does not respond"
            try:
                message, headers, value, size = pointer.contents, Handle(), c_char_p(), c_size_t()
                if message.error == PARTITION_EOF:
                    return
                assert message.error == 0, message.error
                assert self._call("message_headers", pointer, byref(headers)) == 0
                assert self._call("header_get_last", headers, b"id", byref(value), byref(size)) == 0
                key = ctypes.string_at(message.key, message.key_size).decode()
                yield value.value.decode(), key, ctypes.string_at(message.body, message.body_size)
            finally:
                self._call("message_destroy", pointer)

    def close(self):
        self._call("mock_cluster_destroy", self._cluster)
        self._call("destroy", self._owner)
