"""The methods and messages of etcd's v3 API that Navarch uses. A field that is zero is absent from a decoded tree."""

from __future__ import annotations

from navarch.machinery.protobuf import Tables

SERVICES = {
    "KV": ("Range", "Put", "DeleteRange", "Txn", "Compact"),
    "Watch": ("Watch",),
    "Lease": ("LeaseGrant", "LeaseRevoke", "LeaseKeepAlive", "LeaseTimeToLive"),
    "Maintenance": ("Status", "Alarm", "Defragment", "HashKV"),
    "Cluster": ("MemberList", "MemberAdd", "MemberPromote", "MemberUpdate", "MemberRemove"),
    "Auth": ("Authenticate",),
}
PATHS = {method: f"/etcdserverpb.{service}/{method}" for service, methods in SERVICES.items() for method in methods}
"""A method takes `<method>Request`, and answers `<method>Response`."""

EVERYTHING = b"\0"
"""As a key, the first; as the end of a range, none."""
COMPARE_MOD = 2
EVENT_DELETE = 1

MESSAGES = Tables(
    {
        "Header": "cluster_id=1:uint64 member_id=2:uint64 revision=3:int64 raft_term=4:uint64",
        "KeyValue": "key=1:bytes create_revision=2:int64 mod_revision=3:int64 version=4:int64 value=5:bytes lease=6:int64",
        "RangeRequest": "key=1:bytes range_end=2:bytes limit=3:int64 revision=4:int64 keys_only=8:bool count_only=9:bool"
        " sort_order=5:int32 sort_target=6:int32 min_mod_revision=10:int64 max_mod_revision=11:int64"
        " min_create_revision=12:int64 max_create_revision=13:int64",
        "RangeResponse": "header=1:Header kvs=2:[]KeyValue more=3:bool count=4:int64",
        "PutRequest": "key=1:bytes value=2:bytes lease=3:int64 prev_kv=4:bool ignore_value=5:bool ignore_lease=6:bool",
        "PutResponse": "header=1:Header prev_kv=2:KeyValue",
        "DeleteRangeRequest": "key=1:bytes range_end=2:bytes prev_kv=3:bool",
        "DeleteRangeResponse": "header=1:Header deleted=2:int64 prev_kvs=3:[]KeyValue",
        "Compare": "result=1:int32 target=2:int32 key=3:bytes version=4:int64? create_revision=5:int64?"
        " mod_revision=6:int64? value=7:bytes? range_end=64:bytes",
        "RequestOp": "range=1:RangeRequest put=2:PutRequest delete_range=3:DeleteRangeRequest",
        "ResponseOp": "range=1:RangeResponse put=2:PutResponse delete_range=3:DeleteRangeResponse",
        "TxnRequest": "compare=1:[]Compare success=2:[]RequestOp failure=3:[]RequestOp",
        "TxnResponse": "header=1:Header succeeded=2:bool responses=3:[]ResponseOp",
        "CompactRequest": "revision=1:int64 physical=2:bool",
        "CompactResponse": "header=1:Header",
        "WatchRequest": "create=1:WatchCreate cancel=2:WatchCancel progress=3:WatchProgress",
        "WatchCancel": "watch_id=1:int64",
        "WatchProgress": "",
        "WatchCreate": "key=1:bytes range_end=2:bytes start_revision=3:int64 prev_kv=6:bool fragment=8:bool"
        " progress_notify=4:bool filters=5:[]int32 watch_id=7:int64",
        "WatchResponse": "header=1:Header watch_id=2:int64 created=3:bool canceled=4:bool compact_revision=5:int64"
        " cancel_reason=6:string fragment=7:bool events=11:[]Event",
        "Event": "type=1:int32 kv=2:KeyValue prev_kv=3:KeyValue",
        "LeaseGrantRequest": "ttl=1:int64 id=2:int64",
        "LeaseGrantResponse": "header=1:Header id=2:int64 ttl=3:int64",
        "LeaseRevokeRequest": "id=1:int64",
        "LeaseRevokeResponse": "header=1:Header",
        "LeaseKeepAliveRequest": "id=1:int64",
        "LeaseKeepAliveResponse": "header=1:Header id=2:int64 ttl=3:int64",
        "LeaseTimeToLiveRequest": "id=1:int64 keys=2:bool",
        "LeaseTimeToLiveResponse": "header=1:Header id=2:int64 ttl=3:int64 granted_ttl=4:int64 keys=5:[]bytes",
        "StatusRequest": "",
        "StatusResponse": "header=1:Header version=2:string db_size=3:int64 leader=4:uint64 errors=8:[]string"
        " db_size_in_use=9:int64",
        "HashKVRequest": "revision=1:int64",
        "HashKVResponse": "header=1:Header hash=2:uint64 compact_revision=3:int64",
        "AlarmRequest": "action=1:int32 member_id=2:uint64 alarm=3:int32",
        "AlarmResponse": "header=1:Header alarms=2:[]AlarmMember",
        "AlarmMember": "member_id=1:uint64 alarm=2:int32",
        "DefragmentRequest": "",
        "DefragmentResponse": "header=1:Header",
        "Member": "id=1:uint64 name=2:string peer_urls=3:[]string client_urls=4:[]string is_learner=5:bool",
        "MemberListRequest": "",
        "MemberListResponse": "header=1:Header members=2:[]Member",
        "MemberAddRequest": "peer_urls=1:[]string is_learner=2:bool",
        "MemberAddResponse": "header=1:Header member=2:Member members=3:[]Member",
        "MemberPromoteRequest": "id=1:uint64",
        "MemberPromoteResponse": "header=1:Header",
        "MemberUpdateRequest": "id=1:uint64 peer_urls=2:[]string",
        "MemberUpdateResponse": "header=1:Header",
        "MemberRemoveRequest": "id=1:uint64",
        "MemberRemoveResponse": "header=1:Header",
        "AuthenticateRequest": "name=1:string password=2:string",
        "AuthenticateResponse": "header=1:Header token=2:string",
    }
)
