AWSTemplateFormatVersion: "2010-09-09"
Description: >-
  A dstorage cluster: coordinators and storage nodes in Auto Scaling groups of a fixed size, gateways
  behind a network load balancer. The same as the Terraform module beside it.

Parameters:
  ClusterName:
    Type: String
    Description: Value of the tag dst-cluster and prefix of all names.
    AllowedPattern: "^[a-z0-9]([-a-z0-9]{0,16}[a-z0-9])?$"
    ConstraintDescription: 1 to 18 of a-z, 0-9 and -, with no - at its ends
  VpcId:
    Type: AWS::EC2::VPC::Id
    Description: The VPC of the subnets.
  SubnetIds:
    Type: List<AWS::EC2::Subnet::Id>
    Description: Private subnets with a way out, one in each of three zones or more.
  ClientCidr:
    Type: String
    Description: Network of the S3 clients. There is no default, say who may connect.
    AllowedPattern: "^[0-9]{1,3}(\\.[0-9]{1,3}){3}/[0-9]{1,2}$"
  AdminCidr:
    Type: String
    Description: Network that may use SSH; nobody where it is empty.
    Default: ""
  KeyName:
    Type: String
    Description: EC2 key pair for SSH; none where it is empty.
    Default: ""
  ImageId:
    Type: AWS::EC2::Image::Id
    Description: AMI with cloud-init and systemd, Ubuntu 22.04 and later or Debian 12.
  DebUrl:
    Type: String
    Description: https URL of the Debian package, or s3://BUCKET/KEY.deb in this region; empty where the image has it.
    Default: ""
    AllowedPattern: "^(https://[^\\s\"\\\\]+|s3://[a-z0-9][-a-z0-9._]+/[-A-Za-z0-9._~/]+\\.deb)?$"
  DebSha256:
    Type: String
    Description: SHA-256 of the package.
    Default: ""
    AllowedPattern: "^([0-9a-f]{64})?$"
  CoordinatorCount:
    Type: String
    AllowedValues: ["3", "5"]
    Default: "3"
  StorageCount:
    Type: Number
    MinValue: 3
    MaxValue: 99
    Default: 5
  GatewayMin:
    Type: Number
    MinValue: 1
    Default: 2
  GatewayMax:
    Type: Number
    MinValue: 1
    Default: 6
  CoordinatorInstanceType:
    Type: String
    Default: m6i.large
  StorageInstanceType:
    Type: String
    Default: m6i.large
  GatewayInstanceType:
    Type: String
    Default: c6i.large
  CoordinatorDiskGb:
    Type: Number
    Description: Data disk of a coordinator, GiB.
    Default: 20
  StorageDiskGb:
    Type: Number
    Description: Data disk of a storage node, GiB; nine tenths of it are for data.
  DataDiskType:
    Type: String
    AllowedValues: [gp3, gp2]
    Default: gp3
  ClusterSecret:
    Type: String
    Description: ARN of the secret that only coordinators read.
    AllowedPattern: "^arn:aws[a-z-]*:secretsmanager:.+$"
  StorageJoinTokenSecret:
    Type: String
    Description: ARN of the secret in which the coordinators keep the join token of storage nodes.
    AllowedPattern: "^arn:aws[a-z-]*:secretsmanager:.+$"
  GatewayJoinTokenSecret:
    Type: String
    Description: ARN of the secret in which the coordinators keep the join token of gateways.
    AllowedPattern: "^arn:aws[a-z-]*:secretsmanager:.+$"
  EncryptionKeySecret:
    Type: String
    Description: ARN of the secret with the encryption key, for gateways.
    AllowedPattern: "^arn:aws[a-z-]*:secretsmanager:.+$"
  RootSecretKeySecret:
    Type: String
    Description: ARN of the secret with the root key's secret, for gateways.
    AllowedPattern: "^arn:aws[a-z-]*:secretsmanager:.+$"
  RootAccessKey:
    Type: String
    Default: root
    AllowedPattern: "^[A-Za-z0-9_-]{3,64}$"
  KmsKey:
    Type: String
    Description: ARN of the key that encrypts the secrets; empty where it is AWS's own.
    Default: ""
  FormCluster:
    Type: String
    Description: never, or the time until which blank coordinators may form the cluster.
    Default: never
    AllowedPattern: "^(never|[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z)$"
  ReplicationFactor:
    Type: Number
    Description: Copies of each chunk; settled when the cluster forms.
    Default: 3
  ErasureCoding:
    Type: String
    Description: K+M needs K+M storage nodes. Applies when the cluster forms; later, use dstnode erasure set.
    AllowedValues: ["off", auto, 2+1, 3+2, 4+2, 6+3, 8+4]
    Default: "off"
  S3Region:
    Type: String
    Description: Region that S3 clients must sign for; empty is any.
    Default: ""
    AllowedPattern: "^[a-z0-9-]*$"
  DrainTimeoutS:
    Type: Number
    Description: How long a leaving node may be silent; heartbeats extend this 100-fold, to 48 h at most.
    MinValue: 600
    MaxValue: 7200
    Default: 1800
  LaunchTimeoutS:
    Type: Number
    Description: How long a new instance may take to start dstnode before it is abandoned.
    MinValue: 300
    MaxValue: 7200
    Default: 900
  WarmupS:
    Type: Number
    Description: Pause after a new stateful node has caught up, before an old one is replaced.
    Default: 60
  HealthCheckPath:
    Type: String
    AllowedValues: [/health, /ready]
    Default: /ready
  CertificateArn:
    Type: String
    Description: ACM certificate; the load balancer then speaks TLS on port 443.
    Default: ""
  BackupInterval:
    Type: String
    Description: Time between catalogue backups; none where it is empty.
    Default: 24h
    AllowedPattern: "^([1-9][0-9]*[mhd])?$"
  BackupKeep:
    Type: Number
    Description: Number of catalogue backups to keep.
    MinValue: 1
    Default: 7
  BackupWithData:
    Type: String
    Description: Whether backups also copy all objects. The backup bucket then grows with the cluster.
    AllowedValues: ["false", "true"]
    Default: "false"
  ScraperCidr:
    Type: String
    Description: Network that may reach port 9000 of every node to scrape /metrics; nobody where it is empty.
    Default: ""
    AllowedPattern: "^([0-9]{1,3}(\\.[0-9]{1,3}){3}/[0-9]{1,2})?$"
  LogUrl:
    Type: String
    Description: Where systemd-journal-upload sends each machine's journal; nowhere where it is empty.
    Default: ""
    AllowedPattern: "^(https?://[^\\s@\"\\\\]+)?$"
  SessionManager:
    Type: String
    Description: Lets the instances accept shells through AWS Systems Manager.
    AllowedValues: ["true", "false"]
    Default: "false"

Rules:
  Package:
    Assertions:
      - Assert: !Or
          - !And [!Equals [!Ref DebUrl, ""], !Equals [!Ref DebSha256, ""]]
          - !And [!Not [!Equals [!Ref DebUrl, ""]], !Not [!Equals [!Ref DebSha256, ""]]]
        AssertDescription: DebUrl and DebSha256 belong together, nothing is installed unchecked.
  Erasure3Plus2:
    RuleCondition: !Equals [!Ref ErasureCoding, 3+2]
    Assertions:
      - Assert: !Not
          - Fn::Contains: [["3", "4"], !Ref StorageCount]
        AssertDescription: ErasureCoding 3+2 needs a StorageCount of 5 or more.
  Erasure4Plus2:
    RuleCondition: !Equals [!Ref ErasureCoding, 4+2]
    Assertions:
      - Assert: !Not
          - Fn::Contains: [["3", "4", "5"], !Ref StorageCount]
        AssertDescription: ErasureCoding 4+2 needs a StorageCount of 6 or more.
  Erasure6Plus3:
    RuleCondition: !Equals [!Ref ErasureCoding, 6+3]
    Assertions:
      - Assert: !Not
          - Fn::Contains: [["3", "4", "5", "6", "7", "8"], !Ref StorageCount]
        AssertDescription: ErasureCoding 6+3 needs a StorageCount of 9 or more.
  Erasure8Plus4:
    RuleCondition: !Equals [!Ref ErasureCoding, 8+4]
    Assertions:
      - Assert: !Not
          - Fn::Contains: [["3", "4", "5", "6", "7", "8", "9", "10", "11"], !Ref StorageCount]
        AssertDescription: ErasureCoding 8+4 needs a StorageCount of 12 or more.

Mappings:
  # One more, while a new coordinator stands beside the one it replaces.
  Coordinators:
    "3":
      Max: "4"
    "5":
      Max: "6"
  # shared user-data: begin (written by ./generate from cloud/common)
  UserData:
    Files:
      Install: |
        - path: /usr/local/sbin/dstnode-install
          permissions: "0755"
          encoding: gz+b64
          content: |
            H4sIAAAAAAACA41YeVPbyBL/35+iVzEYszuWbbJUVjwn8QIhrkeAwmY3+zBxDdLY1qLD0Yw4zXd/3TMj2TghJEchafo+ft3Dq1/c
            yzBx5bQihQIm8kqeRZ3qQ8tj1Ye9/T9HZ6eHHnt8rMgpb/++jSft4qT/sYtf9KGfJuNwkmdchWmCNHv9wWj3+OhD7+DstDvoHR95
            zBXKdwOpkjQQj5UZ96/4RHSqG/GVEvEMGJP5eBzedhqBuKxXVMZnUMtiYGNwqpbaqcH+596gkolxLsVGHR4qAMKfpuBYwSxMpOJR
            5EG15cDb9TYSZELlWQKtymOFz5TlSnM1yxWqR0d63aPRh9Pjo8H+0V4nSZMwUSLjvgqvBSAHm1BgvgK7A5bC3snVxPMOU//K8wZh
            LFBQZ6vZhCEKBU0wI4LjGUVCel6HsXGa+YJRiNIoQG/eO9B+u96qw/q6tb5qzHHoizG3dKw40o6Q2+AUNlVbMOZhJAL0dmNF0BwU
            HgFLYJueM2ASasNsmECN/tYdjAbKsNHwMeeYgbFmYRJlJooepukNE1mWIjvZnwhfMWWchlaTKGZCBCwK4xA/lO9EAttN7SrqiYXi
            AVeclIEOJkvSWZbe3kFts6apduCxMg5FFGgaMjdAc5Ma2i5FQG440m1sDp1qa+jApgf4ONw4/zJ0LjaH9aHT2HSHLXdGfk8yMYOG
            Fpil8UhuWR/DOJC2Mrt/90e9T3v9ESb85Lh3NPDYVKmZ57qt7T8a7d9fN+zPRzfiSkiF7Cq9EgmVq3UG2Gc4ORsA+wi1z4zfSCb8
            NitOmSZnSkVMCoxcID0MCPlKZrh8FrqawqnDfL6oUEp6W4fApPM5wZhww47+Lgz6CO9ZoQHLn0JARTPRLYkF0obgLuFx6Lu6SxIs
            yjDATIfqzg1SP48p63PQebB8VKO6sLM0ElYIKWSk0Q157KJ7eYYSmJ8JLYxH0i3ZrsSdtGzOT/BVSc03MUEhOiazDDtzDGsSnSTB
            TmmsU7rrc+yQqjEewgT8hG3WIUhjHiYdHvP7NMGQNvw0bvgJ7OzAM6d0JCT3UaRVW8Pey8BZk96adIbJVPCA3m8Zj+9Z6Y1Njyap
            WVBwqhtoLnR9X0j5X3HXC+pO8bEv0H9VHi0OBiQIX+dahOkag7LA8JHqQoaT69cIBzfSQxs867UntxwkMECwhJ3WGKA6sVajPIWh
            ZwbaCUXMk8xj+I8biGs3yaMIo+yjJOYD235dX8hxFs3U31ppJYm9JLca1qRG1YT40a0+INK8klt4/EjQcBOq6UjHzHZp0WbLuW4t
            Es11oAzHapnIaThWJW52czVNs/BeTyQP/hQ8w3Qt2kZHVHfM92JlkUsjyMSX1jjUnuaJ6liwqD4c7O6PPu0PunvdQXf08biP3hft
            2Jik6SQSDT1MEh49ulhVqEV8sgTudavsQ+yG7DrEfrQaJCpbhIZKYrnLa4UI9iHi12nmwYHWRfBiBWDyxjyPVIEyTlmKOmcHuyej
            /uD4tHuw/73EqTTDKFgPEKt0RxTJm8gieTo6l1F6acOjkZd9vYW9Xn/3+K/9038oOB+P9zr8Ps9wcFWfrAnFMtAQyXUjETdOARrL
            uUeNJaiT6Fph5Dln9032B8J/g0wYoomZGDZuwiRIb+QQBSr3/Mu7CxwwT8vEj0KseSwxO1hq0v2yMLj7v7PT/dHuYW//aDDq7XXc
            4bphGIVBx53VXnSivjJqtLyfHDZFkt0SllOOZdw2WUTBX3OR3XVwAQjZtcgkAXu72XrDmm3WbK1nQqY5rhq6PuXaVnet/QH/FenU
            SaBM4reqccr5uTrzcCLnophe76raDCoqIrplsSys8aDdbLdYEy3aLtDPwA3SoCRBGEM/gZ3mdrZL99cm/nEPPg1cDX+UcqwuTGMS
            pTwoVhQN7LSnhBQJDSGI3XbGI1xTAcqlj9i25mvxgcqEasFgaZT6OoH4iKuISqFmwlZ7Bg90IWp5eixg9eOyZG0rFrNqawdx6hbU
            VIBZm/hlSktkQvN0FnFf4FkoIeb+NExQLpojbml3QoFYo9ldgTSKlmIlO00jHIdjp4nfsbVxRTPjLkh1fEvS6sZG8Qy/Qqte18fn
            NA2NBGCRXtsuSK3e9Ryy1DqJEU6SVMGlALtEY3IwPtrgMKYwFAJLNSTQQkrvqD/oHh6OuoPB/qeTQd9j7Tdvmo/OsrYFY/lgFlgj
            +ZlNHqMSJhPgE5wgNNK3miANg4wEwsKKASfds/6+x7ZQNxIFaSIwtlbYCP/bCOO0mI2idCLJPCpv+qYrg4otjWNKGruG+GosG7dj
            CW+XBuLckpplHk+xhCYE2uEY40PbqqmXix2qhUQbuyRTr9vPy9PHPme+yFQ4Dn1aQanuIpT+y7IcG6olUUv6iqJMUsArHKRj4EWq
            f9MVSbnXeYUpl4D3HlOPS1A5DguXqq+ATRTY2nnORbyYQD7T/f2yoBU+myETgee4v68Wd1qxsjLYsUH4UpNznBZf3IvN9/gw3wE5
            f9fYnM9rpj90n1LzFHhj72baBBNB2xglQZUULt25jAjH3LP0rUXfsFa8QD9wMgedJ0vWEsQ82bJspzlVzeNABx8Nm22owjZKIt7D
            GZ5QirVpgA1rGH+DS5SJF+qRYdYnhZxV855mYWHXHFfvEoQQZEo40SCzuLJCy6zgmC5sODmiDpth53YqZa/Z3jun2+jqIMVzZlJL
            IpHknubNQkzpuNZFYCjvJKKIr6hZlH0L2L84A3HfYvmMktWwm9Vyu1GCUZR2+mG5aFHvchBWJWYiTpVAJ1cXT0NnJ37/nz4i4N53
            f/1hKSlKQZaiVxhQ+82euT92oxEga3wVhHhDJuQrmFeoKbKNgMaWVeMs3WPWpC7R8zNNe4FjHfEBE0tBfC4pWM19tEBkeEf5gIjd
            YfZ9d4FR9ruZ+oMsR8uC1WMTBRm5hG3SXQG5hp8pePuCV+XGRa+rOyN6lYTqYpj0Fc/UIf1eokcL+DWP8KbVaQ6T876JJNKc4s0e
            qTo8uuF3snwnwlaTYvS2jN/3lS4KUCT8MhIv1aAuvG94M6NW/1aE4ZLiX70kB+t0ub/K5QGWxlxloSDgWLgJli8JqcTXLy/iPyBw
            Kt94rQ030ouR9MTlyg99XeGwnpSQUfk/Tg2IHaEUAAA=
      ReportBoot: |
        - path: /usr/local/sbin/dstnode-report-boot
          permissions: "0755"
          encoding: gz+b64
          content: |
            H4sIAAAAAAACA31QwU4CMRS871eMK4LG1BWPmuUiaDZBMAIHo2ZTdx9utWk3bVdCkH+3hfWIl7bTN2/mvTk+St6FSmwVWXJg1ESW
            r0/PsEFthHJL9ErrlC6JvWvtrnFiX1UPcacfYzCIO5vhbJ7fTiez6Xh0zZKSvpNCK6slbeMbbIMYrOPGURltIqBRTki8gJVom58W
            k3n2EJpNo5LWbBvjDd0uWoiKuHQVGDPEyzUGOyPVSImrQbd/g1LDSqIa/csAFHmrYL2jR1t0o0/dGMVl4aRXCav4a6ml1Cv/kEKR
            TbkMtf3pl9dGuHW64kYJ9eG/dOPqxqUFd3j18vnseTYfPQzzxSSbp+2gF5bMtygI58gfs2Hax6Hqwlcv4TXG0/s8G458CHfZ6OmP
            yoTysflRgtVh1pJcUTFLhSFn/+HVhmpuiJXCfuHHS64qIWkXD5hB2H8fos8s7gQYtzn+AkHPxQAgAgAA
      ReportService: |
        - path: /etc/systemd/system/dstnode-report.service
          permissions: "0644"
          content: |
            [Unit]
            Description=boot problems of the dstorage node, on the serial console

            [Service]
            ExecStart=-/usr/bin/timeout 1h /usr/local/sbin/dstnode-report-boot

            [Install]
            WantedBy=multi-user.target
      FetchSecrets: |
        - path: /usr/local/sbin/dstnode-fetch-secrets
          permissions: "0755"
          encoding: gz+b64
          content: |
            H4sIAAAAAAACA12R3UvDMBTF3/NXHGvxyRAZyGBOQbY+DPyi7R5EpNT2bg22yciHMtz+d9O5DfUl5N7D+d17ktMT8SaVsA2z5MDJ
            s1Zadx1/TbO8yJJJmuRZcTfL8hEX5CpRW6d0TcJSZcjZLaulocppsw6edP6Qz+6TYjpLk0n+mD4Hk/HqYOJH06r0lopQalXbf8Oe
            budZMuKXW+a70r7jYjhkn41sCYbKGtxAlV1fLMiQqugKtWbAC7hCFPdahFdsNghwJ5WnIPpwa7FfAz9rYBHyNMFyJEXgXHu38i50
            j7nEnsm5kx0FHYMOY1HTh1C+bffjAaoajegQdQc/BB5BaewwWJM7x8LoDvGvBM6spVqiXJZSRbg5G+yItiVahVX+vFYUpForYv2B
            cRT3/xWxb0AW9OzIAQAA
      SecretsService: |
        - path: /etc/systemd/system/dstnode-secrets.service
          permissions: "0644"
          content: |
            [Unit]
            Description=secrets of the dstorage node
            Wants=network-online.target
            After=network-online.target
            Before=dstnode.service

            [Service]
            Type=oneshot
            RemainAfterExit=yes
            ExecStart=/usr/local/sbin/dstnode-fetch-secrets
            EnvironmentFile=-/etc/dstnode/dstnode.env
            SyslogLevel=warning
            TimeoutStartSec=infinity
            RuntimeDirectory=dstnode-secrets
            RuntimeDirectoryMode=0700
            UMask=0077
            CapabilityBoundingSet=
            NoNewPrivileges=yes
            PrivateTmp=yes
            ProtectHome=yes
            ProtectSystem=strict
      PrepareDisk: |
        - path: /usr/local/sbin/dstnode-prepare-disk
          permissions: "0755"
          encoding: gz+b64
          content: |
            H4sIAAAAAAACA6VXbVPbRhD+rl+xKC5YFGGbSdMW17SQMB2mCTDBTCZDGc9ZOts3lnSq7oQDCf+9u3uSLUGadqZfjE539+zbs8+K
            F1u9qcp6ZuEZaSGUpZeIqUxGsbG6EHPppbrM7CTXKrOjzuc3V+PJu4vr8/Hk8uLsfHwY9u5E0UvUtFdfePRWQtmJkZHOYlNdeXN2
            9cfkw/EZXhgc9B89Y4WVzb2r8fH4FNGKMiOkTMcyjJVZPjr7Mp5M5UwXeKfhz36156VqOhr0X/70w4+vvFjJbgCfPQAZLTT4NVpe
            yFwUDvUQOrs+HG0f0KlPysLAe/RmhZQT2jXV/cRMkyWEIV3PDT8spIhVNqdFIVb4q0ublxbOj9+d7o0/Xp7uvb+AL7BaqERCgYch
            LCATqQR7n7s3E50l90OINVoAUDO4Ab9Duz5sjYDswy18+cKv1+d5rw+3Q7ALmQGm1qqslEOYKYaJhJHQYUMqg4dCpLvoRjaN6c+M
            f01Bv7QTrO/DcAjSiIgxyGB3E/O3QgW/F8u7Hhv0Kd4IwiTwYQQD53xtgIH/HZMZxYR6ijzHqkH4F+zD9nYb1VW3cRrfxjqTVEmV
            xVzJqpBVknfJQVFaXeeRcWbIoXjU6W7KH2zSkRdIsxnsfGf+zHbwBR9uRhxinV3MfAldUBL8FJmKFkQG6JCrqTJAFvZAZDHxI1rQ
            K/QCYmGFO5OWxkKmLUwlzEtpjIwP/bVVNrBxaKe9UUhbFhQRMwJbBTAzKmI++J3f/Dbjwim+dAf8VjaAOZqoDAs225xZ71VGKjNV
            vvNCT7npAAutkPMhv8G/qbDRIrRijlADf1PwO5Eg+xAew/bh4IjLmJVJQuSxBTEbRUKkeeJw4xj9HtXnpygr2PJgliofMXBEQjAa
            AOlKaUYZ+kUIykweZKG5ocHBOUeQoSnyKjTYpxnKXji9t7JCDYG9oYsVRoE10ymDMCvaSPMHlVeMiIgRcwuMc1vdzuRqggANFM+x
            a6N+56cfDsNHbnL2FwmFdL+BLRRkPNiWQN/trv1CXcCkudKgkGG/CYNS3e12utNER0sMBgOcS2vUg3z1ss56AD1w4Q6CoKJMngjH
            mAHgfcLBQy+DoLE6oBU9bwi1dsTvMIBP/tSpb71sOFm3qi6QIy3B/uXV0T9odt1ImNEhpGKJUgICmYi1MPfGypR4mi5nZv/TzJBq
            hG/RPM8zn5ugjh0N30DnBdeq7xSL+9aI+6o3nUUSiz1Y95LxPewergbPHzLhNweSv+4kuk+igkqUMsFa4ld1wdXF9fvXp9QmG8g2
            XuDJxMg2HosUh0Nlo2Er41GfHnnqYHM/rDvrdl0lIpw7S6Jlq1U9pv1nEoZxoIZRsnVDobodnB5iZmUBrftgnESYRKJeD/i58gyp
            457g+4pp34iGWYHSUvVx32sLSh1WQy8OjrYHVL/qRudXz81Ct0Yue/1gMwK6DocmdVAvLse85OFgRaHW7dVu3Gr0OsKiOFazdzj0
            DthAzfd+xf727Tq7nFtH5IVOMHEsPDQrLCDTQc8o4ctMr7ImsZmEkch2eDaQRA8BP1u4PBasLqOF5EHg3HN+YanY3IrA8ajONi0k
            0qmalxoz1HUpRuqbOmvB18AJkb8V3MBs5xLq1dvjk9O3z1Lr3Wxm5wh86s66LTfN18yK0am0C+pv4j/Sji9/1S9qya3/1pTpMlYF
            hPmTfZZjbhr8/IHw+GkPNprDOdrYrfylUhkqHg10VzIm+V4lJ+05v9JlEsNCxTxYGQ1CCyxaGoMTVqVyjxTwDn9NqWL8Iz/JCPzr
            67M3ozq9tAj8p9FQ++iyiPBbudse5v9fjrBJqZQOn2tZCw2VkTS8dOE8y7ATlZXmDBhYiDvJWaEYoBUQCr3D50+ltWBzvZ8PQw+z
            NpkXejUzT4w2VMKrxns3ntGsp6kY0jTEL4Y6+hGtnyLgt4hQCYQ4sgKvwR7+98X33Lx6fXx5/Pps/HHy+wmJnWvoXfgZh+Wg74Zs
            ELxTJ+hQdbMXiVxEyt7vy+zO9/4GLtfxUYMNAAA=
      DiskService: |
        - path: /etc/systemd/system/dstnode-disk.service
          permissions: "0644"
          content: |
            [Unit]
            Description=data disk of the dstorage node
            Before=dstnode.service

            [Service]
            Type=oneshot
            RemainAfterExit=yes
            ExecStart=/usr/local/sbin/dstnode-prepare-disk auto
            SyslogLevel=warning
            TimeoutStartSec=15min
  # shared user-data: end

Conditions:
  HasAdmins: !Not [!Equals [!Ref AdminCidr, ""]]
  HasKeyName: !Not [!Equals [!Ref KeyName, ""]]
  HasKmsKey: !Not [!Equals [!Ref KmsKey, ""]]
  HasCertificate: !Not [!Equals [!Ref CertificateArn, ""]]
  HasScraper: !Not [!Equals [!Ref ScraperCidr, ""]]
  HasBackups: !Not [!Equals [!Ref BackupInterval, ""]]
  HasPrivatePackage: !Equals [!Select [0, !Split [":", !Ref DebUrl]], s3]
  HasSessionManager: !Equals [!Ref SessionManager, "true"]
  HealedByLoadBalancer: !Equals [!Ref HealthCheckPath, /health]

Resources:
  # --- Network: clients reach the load balancer, it the gateways, the nodes each other.

  NodesSecurityGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: All nodes of the cluster, 9000 among themselves
      VpcId: !Ref VpcId
      SecurityGroupEgress:
        - IpProtocol: "-1"
          CidrIp: 0.0.0.0/0
          Description: Other nodes, APIs, packages
      SecurityGroupIngress: !If
        - HasAdmins
        - - IpProtocol: tcp
            FromPort: 22
            ToPort: 22
            CidrIp: !Ref AdminCidr
            Description: SSH
        - !Ref AWS::NoValue
      Tags:
        - { Key: dst-cluster, Value: !Ref ClusterName }

  NodesIngress:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !GetAtt NodesSecurityGroup.GroupId
      SourceSecurityGroupId: !GetAtt NodesSecurityGroup.GroupId
      IpProtocol: tcp
      FromPort: 9000
      ToPort: 9000
      Description: Nodes among themselves

  ScraperIngress:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasScraper
    Properties:
      GroupId: !GetAtt NodesSecurityGroup.GroupId
      CidrIp: !Ref ScraperCidr
      IpProtocol: tcp
      FromPort: 9000
      ToPort: 9000
      Description: Metrics scraper

  LoadBalancerSecurityGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: Load balancer, S3 clients
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - IpProtocol: tcp
          FromPort: !If [HasCertificate, 443, 9000]
          ToPort: !If [HasCertificate, 443, 9000]
          CidrIp: !Ref ClientCidr
          Description: S3 clients
      Tags:
        - { Key: dst-cluster, Value: !Ref ClusterName }

  GatewaySecurityGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: Gateways, 9000 from the load balancer
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - IpProtocol: tcp
          FromPort: 9000
          ToPort: 9000
          SourceSecurityGroupId: !GetAtt LoadBalancerSecurityGroup.GroupId
          Description: Clients and health checks, through the load balancer
      Tags:
        - { Key: dst-cluster, Value: !Ref ClusterName }

  LoadBalancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties:
      Name: !Sub "${ClusterName}-gateway"
      Type: network
      Scheme: internal
      Subnets: !Ref SubnetIds
      SecurityGroups: [!GetAtt LoadBalancerSecurityGroup.GroupId]
      LoadBalancerAttributes:
        - { Key: load_balancing.cross_zone.enabled, Value: "true" }

  TargetGroup:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      Name: !Sub "${ClusterName}-gateway"
      VpcId: !Ref VpcId
      Port: 9000
      Protocol: TCP
      HealthCheckProtocol: HTTP
      HealthCheckPort: "9000"
      HealthCheckPath: !Ref HealthCheckPath
      Matcher:
        HttpCode: "200"
      HealthCheckIntervalSeconds: 10
      HealthCheckTimeoutSeconds: 5
      HealthyThresholdCount: 2
      UnhealthyThresholdCount: 3
      TargetGroupAttributes:
        - { Key: deregistration_delay.timeout_seconds, Value: "60" }
        - { Key: preserve_client_ip.enabled, Value: "false" }
        - { Key: target_health_state.unhealthy.connection_termination.enabled, Value: "false" }

  Listener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref LoadBalancer
      Port: !If [HasCertificate, 443, 9000]
      Protocol: !If [HasCertificate, TLS, TCP]
      SslPolicy: !If [HasCertificate, ELBSecurityPolicy-TLS13-1-2-2021-06, !Ref AWS::NoValue]
      Certificates: !If
        - HasCertificate
        - - CertificateArn: !Ref CertificateArn
        - !Ref AWS::NoValue
      DefaultActions:
        - Type: forward
          TargetGroupArn: !Ref TargetGroup

  # --- Backups. Gateways may delete them, but not their versions.

  BackupBucket:
    Type: AWS::S3::Bucket
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      VersioningConfiguration:
        Status: Enabled
      PublicAccessBlockConfiguration:
        BlockPublicAcls: true
        BlockPublicPolicy: true
        IgnorePublicAcls: true
        RestrictPublicBuckets: true
      LifecycleConfiguration:
        Rules:
          - Id: expire-deleted-backups
            Status: Enabled
            Prefix: catalogue/
            NoncurrentVersionExpiration: { NoncurrentDays: 30 }
            ExpiredObjectDeleteMarker: true
            AbortIncompleteMultipartUpload: { DaysAfterInitiation: 2 }
      Tags:
        - { Key: dst-cluster, Value: !Ref ClusterName }

  BackupBucketPolicy:
    Type: AWS::S3::BucketPolicy
    Properties:
      Bucket: !Ref BackupBucket
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: RequireTLS
            Effect: Deny
            Principal: "*"
            Action: s3:*
            Resource: [!GetAtt BackupBucket.Arn, !Sub "${BackupBucket.Arn}/*"]
            Condition:
              Bool: { aws:SecureTransport: "false" }

  # --- What all roles may do.

  DiscoveryPolicy:
    Type: AWS::IAM::Policy
    Properties:
      PolicyName: discovery
      Roles: [!Ref CoordinatorRole, !Ref StorageRole, !Ref GatewayRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: Discovery
            Effect: Allow
            Action: [ec2:DescribeInstances, autoscaling:DescribeAutoScalingInstances]
            # AWS knows no narrower resource for them.
            Resource: "*"

  PackagePolicy:
    Type: AWS::IAM::Policy
    Condition: HasPrivatePackage
    Properties:
      PolicyName: package
      Roles: [!Ref CoordinatorRole, !Ref StorageRole, !Ref GatewayRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: s3:GetObject
            # Every package of the bucket, so that a group can return to an older template version.
            Resource: !Sub
              - "arn:${AWS::Partition}:s3:::${Bucket}/*.deb"
              - Bucket: !Select [2, !Split ["/", !Ref DebUrl]]

  SessionManagerPolicy:
    Type: AWS::IAM::Policy
    Condition: HasSessionManager
    Properties:
      PolicyName: session-manager
      Roles: [!Ref CoordinatorRole, !Ref StorageRole, !Ref GatewayRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: [ssm:UpdateInstanceInformation, ssmmessages:Create*Channel, ssmmessages:Open*Channel]
            Resource: "*"

  # --- Coordinators

  CoordinatorRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { Service: ec2.amazonaws.com }
      Policies:
        - PolicyName: dstnode
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Sid: Leave
                Effect: Allow
                Action: [autoscaling:CompleteLifecycleAction, autoscaling:RecordLifecycleActionHeartbeat]
                Resource: !Sub "arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:\
                  autoScalingGroup:*:autoScalingGroupName/${ClusterName}-coordinator"
              - Sid: Secrets
                Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: [!Ref ClusterSecret]
              - !If
                - HasKmsKey
                - Sid: Decrypt
                  Effect: Allow
                  Action: kms:Decrypt
                  Resource: !Ref KmsKey
                  Condition:
                    StringEquals:
                      kms:EncryptionContext:SecretARN: [!Ref ClusterSecret]
                      kms:ViaService: !Sub "secretsmanager.${AWS::Region}.amazonaws.com"
                - !Ref AWS::NoValue
              - Sid: JoinTokens
                Effect: Allow
                Action: [secretsmanager:GetSecretValue, secretsmanager:PutSecretValue]
                Resource: [!Ref StorageJoinTokenSecret, !Ref GatewayJoinTokenSecret]
              - !If
                - HasKmsKey
                - Sid: EncryptJoinTokens
                  Effect: Allow
                  Action: [kms:Decrypt, kms:GenerateDataKey]
                  Resource: !Ref KmsKey
                  Condition:
                    StringEquals:
                      kms:EncryptionContext:SecretARN: [!Ref StorageJoinTokenSecret, !Ref GatewayJoinTokenSecret]
                      kms:ViaService: !Sub "secretsmanager.${AWS::Region}.amazonaws.com"
                - !Ref AWS::NoValue
              - Sid: ListBackups
                Effect: Allow
                Action: s3:ListBucket
                Resource: !GetAtt BackupBucket.Arn
              - Sid: Backups
                Effect: Allow
                Action: [s3:GetObject]
                Resource: !Sub "${BackupBucket.Arn}/catalogue/*"

  CoordinatorInstanceProfile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Roles: [!Ref CoordinatorRole]

  CoordinatorLaunchTemplate:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateName: !Sub "${ClusterName}-coordinator"
      LaunchTemplateData:
        ImageId: !Ref ImageId
        InstanceType: !Ref CoordinatorInstanceType
        KeyName: !If [HasKeyName, !Ref KeyName, !Ref AWS::NoValue]
        EbsOptimized: true
        IamInstanceProfile:
          Arn: !GetAtt CoordinatorInstanceProfile.Arn
        # IMDSv2 only, and not for what is a hop further, such as containers.
        MetadataOptions:
          HttpEndpoint: enabled
          HttpTokens: required
          HttpPutResponseHopLimit: 1
        SecurityGroupIds:
          - !GetAtt NodesSecurityGroup.GroupId
        BlockDeviceMappings:
          - DeviceName: /dev/sdf
            Ebs:
              VolumeSize: !Ref CoordinatorDiskGb
              VolumeType: !Ref DataDiskType
              Encrypted: true
              # It brings the catalogue back if a majority of the instances is terminated.
              DeleteOnTermination: false
        TagSpecifications:
          - ResourceType: volume
            Tags:
              - { Key: Name, Value: !Sub "${ClusterName}-coordinator" }
              - { Key: dst-cluster, Value: !Ref ClusterName }
              - { Key: dst-role, Value: coordinator }
        UserData:
          # user-data of a coordinator: begin (written by ./generate from cloud/common)
          Fn::Base64: !Join
            - ""
            - - !Sub |
                #cloud-config
                write_files:
                - path: /etc/dstnode/dstnode.env.new
                  permissions: "0644"
                  content: |
                    NODE_TYPE=coordinator
                    LISTEN_ADDRESS=0.0.0.0:9000
                    DATA_PATH=/var/lib/dstorage
                    CLUSTER_NAME=${ClusterName}
                    DISCOVERY_METHOD=aws
                    ZONE=auto
                    LIFECYCLE=aws
                    BOOTSTRAP_EXPECT=${CoordinatorCount}
                    FORM_CLUSTER=${FormCluster}
                    REPLICATION_FACTOR=${ReplicationFactor}
                    ERASURE_CODING=${ErasureCoding}
                    GATEWAY_TOKEN_TARGET=aws:${GatewayJoinTokenSecret}
                    LAUNCH_HOOK=dst-launching
                    STORAGE_TOKEN_TARGET=aws:${StorageJoinTokenSecret}
                    TERMINATION_HOOK_TIMEOUT=${DrainTimeoutS}s
                - path: /etc/dstnode/secrets
                  permissions: "0644"
                  content: |
                    cluster-secret aws:${ClusterSecret}
                - path: /etc/dstnode/log-url
                  content: "${LogUrl}"
              - !FindInMap [UserData, Files, Install]
              - !FindInMap [UserData, Files, ReportBoot]
              - !FindInMap [UserData, Files, ReportService]
              - !FindInMap [UserData, Files, FetchSecrets]
              - !FindInMap [UserData, Files, SecretsService]
              - !FindInMap [UserData, Files, PrepareDisk]
              - !FindInMap [UserData, Files, DiskService]
              - !Sub |
                - path: /etc/systemd/system/dstnode.service.d/cloud.conf
                  permissions: "0644"
                  content: |
                    [Unit]
                    Requires=dstnode-secrets.service
                    After=dstnode-secrets.service
                    Requires=dstnode-disk.service
                    After=dstnode-disk.service
                    AssertPathIsMountPoint=/var/lib/dstorage

                    [Service]
                    RuntimeDirectory=dstnode
                    LoadCredential=
                    LoadCredential=cluster-secret:/run/dstnode-secrets/cluster-secret
                    EnvironmentFile=/run/dstnode-disk/capacity.env
                runcmd:
                - [systemctl, enable, --now, --no-block, --no-reload, dstnode-report.service]
                - [env, "DEB_URL=${DebUrl}", "DEB_SHA256=${DebSha256}",
                  systemd-cat, -t, dstnode-install, --stderr-priority=warning, /usr/local/sbin/dstnode-install]
          # user-data of a coordinator: end

  CoordinatorGroup:
    Type: AWS::AutoScaling::AutoScalingGroup
    # Neither deleting the stack nor a new ClusterName deletes the data.
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      AutoScalingGroupName: !Sub "${ClusterName}-coordinator"
      VPCZoneIdentifier: !Ref SubnetIds
      LaunchTemplate:
        LaunchTemplateId: !Ref CoordinatorLaunchTemplate
        Version: !GetAtt CoordinatorLaunchTemplate.LatestVersionNumber
      MinSize: !Ref CoordinatorCount
      DesiredCapacity: !Ref CoordinatorCount
      MaxSize: !FindInMap [Coordinators, !Ref CoordinatorCount, Max]
      # The instance runs, not more: asking about quorum would replace all at a partition.
      HealthCheckType: EC2
      DefaultInstanceWarmup: !Ref WarmupS
      AvailabilityZoneDistribution:
        CapacityDistributionStrategy: balanced-best-effort
      # One at a time and the new one first; an instance refresh follows it too.
      InstanceMaintenancePolicy:
        MinHealthyPercentage: 100
        MaxHealthyPercentage: 101
      # cloud/aws/roll turns retention on. Set here, it would keep the instances of a failed creation.
      LifecycleHookSpecificationList:
        # dstnode knows it by this name.
        - LifecycleHookName: dst-terminating
          LifecycleTransition: autoscaling:EC2_INSTANCE_TERMINATING
          HeartbeatTimeout: !Ref DrainTimeoutS
          DefaultResult: ABANDON
      Tags:
        - { Key: dst-cluster, Value: !Ref ClusterName, PropagateAtLaunch: true }
        - { Key: dst-role, Value: coordinator, PropagateAtLaunch: true }
        - { Key: Name, Value: !Sub "${ClusterName}-coordinator", PropagateAtLaunch: true }

  # --- Storages

  StorageRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { Service: ec2.amazonaws.com }
      Policies:
        - PolicyName: dstnode
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Sid: Leave
                Effect: Allow
                Action: [autoscaling:CompleteLifecycleAction, autoscaling:RecordLifecycleActionHeartbeat]
                Resource: !Sub "arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:\
                  autoScalingGroup:*:autoScalingGroupName/${ClusterName}-storage"
              - Sid: Secrets
                Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: [!Ref StorageJoinTokenSecret]
              - !If
                - HasKmsKey
                - Sid: Decrypt
                  Effect: Allow
                  Action: kms:Decrypt
                  Resource: !Ref KmsKey
                  Condition:
                    StringEquals:
                      kms:EncryptionContext:SecretARN: [!Ref StorageJoinTokenSecret]
                      kms:ViaService: !Sub "secretsmanager.${AWS::Region}.amazonaws.com"
                - !Ref AWS::NoValue

  StorageInstanceProfile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Roles: [!Ref StorageRole]

  StorageLaunchTemplate:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateName: !Sub "${ClusterName}-storage"
      LaunchTemplateData:
        ImageId: !Ref ImageId
        InstanceType: !Ref StorageInstanceType
        KeyName: !If [HasKeyName, !Ref KeyName, !Ref AWS::NoValue]
        EbsOptimized: true
        IamInstanceProfile:
          Arn: !GetAtt StorageInstanceProfile.Arn
        # IMDSv2 only, and not for what is a hop further, such as containers.
        MetadataOptions:
          HttpEndpoint: enabled
          HttpTokens: required
          HttpPutResponseHopLimit: 1
        SecurityGroupIds:
          - !GetAtt NodesSecurityGroup.GroupId
        BlockDeviceMappings:
          - DeviceName: /dev/sdf
            Ebs:
              VolumeSize: !Ref StorageDiskGb
              VolumeType: !Ref DataDiskType
              Encrypted: true
              # A replacement is filled again from the other copies.
              DeleteOnTermination: true
        TagSpecifications:
          - ResourceType: volume
            Tags:
              - { Key: Name, Value: !Sub "${ClusterName}-storage" }
              - { Key: dst-cluster, Value: !Ref ClusterName }
              - { Key: dst-role, Value: storage }
        UserData:
          # user-data of a storage: begin (written by ./generate from cloud/common)
          Fn::Base64: !Join
            - ""
            - - !Sub |
                #cloud-config
                write_files:
                - path: /etc/dstnode/dstnode.env.new
                  permissions: "0644"
                  content: |
                    NODE_TYPE=storage
                    LISTEN_ADDRESS=0.0.0.0:9000
                    DATA_PATH=/var/lib/dstorage
                    CLUSTER_NAME=${ClusterName}
                    DISCOVERY_METHOD=aws
                    ZONE=auto
                    LIFECYCLE=aws
                    JOIN_TOKEN_SOURCE=aws:${StorageJoinTokenSecret}
                    LAUNCH_HOOK=dst-launching
                    TERMINATION_HOOK_TIMEOUT=${DrainTimeoutS}s
                - path: /etc/dstnode/secrets
                  permissions: "0644"
                  content: |
                - path: /etc/dstnode/log-url
                  content: "${LogUrl}"
              - !FindInMap [UserData, Files, Install]
              - !FindInMap [UserData, Files, ReportBoot]
              - !FindInMap [UserData, Files, ReportService]
              - !FindInMap [UserData, Files, FetchSecrets]
              - !FindInMap [UserData, Files, SecretsService]
              - !FindInMap [UserData, Files, PrepareDisk]
              - !FindInMap [UserData, Files, DiskService]
              - !Sub |
                - path: /etc/systemd/system/dstnode.service.d/cloud.conf
                  permissions: "0644"
                  content: |
                    [Unit]
                    Requires=dstnode-secrets.service
                    After=dstnode-secrets.service
                    Requires=dstnode-disk.service
                    After=dstnode-disk.service
                    AssertPathIsMountPoint=/var/lib/dstorage

                    [Service]
                    RuntimeDirectory=dstnode
                    LoadCredential=
                    EnvironmentFile=/run/dstnode-disk/capacity.env
                runcmd:
                - [systemctl, enable, --now, --no-block, --no-reload, dstnode-report.service]
                - [env, "DEB_URL=${DebUrl}", "DEB_SHA256=${DebSha256}",
                  systemd-cat, -t, dstnode-install, --stderr-priority=warning, /usr/local/sbin/dstnode-install]
          # user-data of a storage: end

  StorageGroup:
    Type: AWS::AutoScaling::AutoScalingGroup
    # Neither deleting the stack nor a new ClusterName deletes the data.
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      AutoScalingGroupName: !Sub "${ClusterName}-storage"
      VPCZoneIdentifier: !Ref SubnetIds
      LaunchTemplate:
        LaunchTemplateId: !Ref StorageLaunchTemplate
        Version: !GetAtt StorageLaunchTemplate.LatestVersionNumber
      MinSize: !Ref StorageCount
      DesiredCapacity: !Ref StorageCount
      # Room for one more while a new node stands beside the one it replaces; nothing else adds any.
      MaxSize: 100
      # The instance runs, not more: asking about quorum would replace all at a partition.
      HealthCheckType: EC2
      DefaultInstanceWarmup: !Ref WarmupS
      AvailabilityZoneDistribution:
        CapacityDistributionStrategy: balanced-best-effort
      # One at a time and the new one first; an instance refresh follows it too.
      InstanceMaintenancePolicy:
        MinHealthyPercentage: 100
        MaxHealthyPercentage: 101
      # cloud/aws/roll turns retention on. Set here, it would keep the instances of a failed creation.
      LifecycleHookSpecificationList:
        # dstnode knows it by this name.
        - LifecycleHookName: dst-terminating
          LifecycleTransition: autoscaling:EC2_INSTANCE_TERMINATING
          HeartbeatTimeout: !Ref DrainTimeoutS
          DefaultResult: ABANDON
      Tags:
        - { Key: dst-cluster, Value: !Ref ClusterName, PropagateAtLaunch: true }
        - { Key: dst-role, Value: storage, PropagateAtLaunch: true }
        - { Key: Name, Value: !Sub "${ClusterName}-storage", PropagateAtLaunch: true }

  # --- Gateways

  GatewayRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { Service: ec2.amazonaws.com }
      Policies:
        - PolicyName: dstnode
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Sid: Leave
                Effect: Allow
                Action: [autoscaling:CompleteLifecycleAction, autoscaling:RecordLifecycleActionHeartbeat]
                Resource: !Sub "arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:\
                  autoScalingGroup:*:autoScalingGroupName/${ClusterName}-gateway"
              - Sid: Secrets
                Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: [!Ref GatewayJoinTokenSecret, !Ref EncryptionKeySecret, !Ref RootSecretKeySecret]
              - !If
                - HasKmsKey
                - Sid: Decrypt
                  Effect: Allow
                  Action: kms:Decrypt
                  Resource: !Ref KmsKey
                  Condition:
                    StringEquals:
                      kms:EncryptionContext:SecretARN:
                        - !Ref GatewayJoinTokenSecret
                        - !Ref EncryptionKeySecret
                        - !Ref RootSecretKeySecret
                      kms:ViaService: !Sub "secretsmanager.${AWS::Region}.amazonaws.com"
                - !Ref AWS::NoValue
              - Sid: ListBackups
                Effect: Allow
                Action: s3:ListBucket
                Resource: !GetAtt BackupBucket.Arn
              - Sid: Backups
                Effect: Allow
                Action: [s3:GetObject, s3:PutObject, s3:DeleteObject, s3:AbortMultipartUpload]
                Resource: !Sub "${BackupBucket.Arn}/catalogue/*"

  GatewayInstanceProfile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Roles: [!Ref GatewayRole]

  GatewayLaunchTemplate:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateName: !Sub "${ClusterName}-gateway"
      LaunchTemplateData:
        ImageId: !Ref ImageId
        InstanceType: !Ref GatewayInstanceType
        KeyName: !If [HasKeyName, !Ref KeyName, !Ref AWS::NoValue]
        EbsOptimized: true
        IamInstanceProfile:
          Arn: !GetAtt GatewayInstanceProfile.Arn
        # IMDSv2 only, and not for what is a hop further, such as containers.
        MetadataOptions:
          HttpEndpoint: enabled
          HttpTokens: required
          HttpPutResponseHopLimit: 1
        SecurityGroupIds:
          - !GetAtt NodesSecurityGroup.GroupId
          - !GetAtt GatewaySecurityGroup.GroupId
        TagSpecifications:
          - ResourceType: volume
            Tags:
              - { Key: Name, Value: !Sub "${ClusterName}-gateway" }
              - { Key: dst-cluster, Value: !Ref ClusterName }
              - { Key: dst-role, Value: gateway }
        UserData:
          # user-data of a gateway: begin (written by ./generate from cloud/common)
          Fn::Base64: !Join
            - ""
            - - !Sub
                - |
                  #cloud-config
                  write_files:
                  - path: /etc/dstnode/dstnode.env.new
                    permissions: "0644"
                    content: |
                      NODE_TYPE=gateway
                      LISTEN_ADDRESS=0.0.0.0:9000
                      DATA_PATH=/var/lib/dstorage
                      CLUSTER_NAME=${ClusterName}
                      DISCOVERY_METHOD=aws
                      ZONE=auto
                      LIFECYCLE=aws
                      ROOT_ACCESS_KEY=${RootAccessKey}
                      S3_REGION=${S3Region}
                      BACKUP_INTERVAL=${BackupInterval}
                      BACKUP_KEEP=${BackupKeep}
                      BACKUP_TARGET=${BackupTarget}
                      BACKUP_WITH_DATA=${BackupWithData}
                      JOIN_TOKEN_SOURCE=aws:${GatewayJoinTokenSecret}
                      LAUNCH_HOOK=dst-launching
                      TERMINATION_HOOK_TIMEOUT=${DrainTimeoutS}s
                  - path: /etc/dstnode/secrets
                    permissions: "0644"
                    content: |
                      encryption-key aws:${EncryptionKeySecret}
                      root-secret-key aws:${RootSecretKeySecret}
                  - path: /etc/dstnode/log-url
                    content: "${LogUrl}"
                - BackupTarget: !If [HasBackups, !Sub "s3://${BackupBucket}/catalogue", ""]
              - !FindInMap [UserData, Files, Install]
              - !FindInMap [UserData, Files, ReportBoot]
              - !FindInMap [UserData, Files, ReportService]
              - !FindInMap [UserData, Files, FetchSecrets]
              - !FindInMap [UserData, Files, SecretsService]
              - !Sub |
                - path: /etc/systemd/system/dstnode.service.d/cloud.conf
                  permissions: "0644"
                  content: |
                    [Unit]
                    Requires=dstnode-secrets.service
                    After=dstnode-secrets.service

                    [Service]
                    RuntimeDirectory=dstnode
                    LoadCredential=
                    LoadCredential=encryption-key:/run/dstnode-secrets/encryption-key
                    LoadCredential=root-secret-key:/run/dstnode-secrets/root-secret-key
                runcmd:
                - [systemctl, enable, --now, --no-block, --no-reload, dstnode-report.service]
                - [env, "DEB_URL=${DebUrl}", "DEB_SHA256=${DebSha256}",
                  systemd-cat, -t, dstnode-install, --stderr-priority=warning, /usr/local/sbin/dstnode-install]
          # user-data of a gateway: end

  GatewayGroup:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties:
      AutoScalingGroupName: !Sub "${ClusterName}-gateway"
      VPCZoneIdentifier: !Ref SubnetIds
      LaunchTemplate:
        LaunchTemplateId: !Ref GatewayLaunchTemplate
        Version: !GetAtt GatewayLaunchTemplate.LatestVersionNumber
      MinSize: !Ref GatewayMin
      MaxSize: !Ref GatewayMax
      # /ready is no reason to replace a machine: without a quorum no gateway is ready.
      HealthCheckType: !If [HealedByLoadBalancer, ELB, EC2]
      HealthCheckGracePeriod: 600
      DefaultInstanceWarmup: 120
      TargetGroupARNs: [!Ref TargetGroup]
      InstanceMaintenancePolicy:
        MinHealthyPercentage: 100
        MaxHealthyPercentage: 110
      LifecycleHookSpecificationList:
        # dstnode knows it by this name.
        - LifecycleHookName: dst-terminating
          LifecycleTransition: autoscaling:EC2_INSTANCE_TERMINATING
          HeartbeatTimeout: !Ref DrainTimeoutS
          DefaultResult: CONTINUE
      Tags:
        - { Key: dst-cluster, Value: !Ref ClusterName, PropagateAtLaunch: true }
        - { Key: dst-role, Value: gateway, PropagateAtLaunch: true }
        - { Key: Name, Value: !Sub "${ClusterName}-gateway", PropagateAtLaunch: true }

  GatewayScaling:
    Type: AWS::AutoScaling::ScalingPolicy
    Properties:
      AutoScalingGroupName: !Ref GatewayGroup
      PolicyType: TargetTrackingScaling
      TargetTrackingConfiguration:
        TargetValue: 60
        PredefinedMetricSpecification:
          PredefinedMetricType: ASGAverageCPUUtilization

  # --- Launch hooks: the node completes its own once it is ready and has caught up. They are added after
  # the groups, so that creating the stack does not wait for a cluster to form.

  CoordinatorLaunchHook:
    Type: AWS::AutoScaling::LifecycleHook
    Properties:
      AutoScalingGroupName: !Ref CoordinatorGroup
      LifecycleHookName: dst-launching
      LifecycleTransition: autoscaling:EC2_INSTANCE_LAUNCHING
      HeartbeatTimeout: !Ref LaunchTimeoutS
      DefaultResult: ABANDON

  StorageLaunchHook:
    Type: AWS::AutoScaling::LifecycleHook
    Properties:
      AutoScalingGroupName: !Ref StorageGroup
      LifecycleHookName: dst-launching
      LifecycleTransition: autoscaling:EC2_INSTANCE_LAUNCHING
      HeartbeatTimeout: !Ref LaunchTimeoutS
      DefaultResult: ABANDON

  GatewayLaunchHook:
    Type: AWS::AutoScaling::LifecycleHook
    Properties:
      AutoScalingGroupName: !Ref GatewayGroup
      LifecycleHookName: dst-launching
      LifecycleTransition: autoscaling:EC2_INSTANCE_LAUNCHING
      HeartbeatTimeout: !Ref LaunchTimeoutS
      DefaultResult: ABANDON

Outputs:
  GatewayEndpoint:
    Description: Where S3 clients connect; with a certificate put a DNS name of its own before it.
    Value: !If
      - HasCertificate
      - !Sub "https://${LoadBalancer.DNSName}"
      - !Sub "http://${LoadBalancer.DNSName}:9000"
  Discovery:
    Description: Settings by which another machine finds the cluster.
    Value: !Sub "DISCOVERY_METHOD=aws CLUSTER_NAME=${ClusterName}"
  CoordinatorGroupName:
    Value: !Ref CoordinatorGroup
  StorageGroupName:
    Value: !Ref StorageGroup
  GatewayGroupName:
    Value: !Ref GatewayGroup
  BackupTarget:
    Description: Where the scheduled backups are, the LOCATION for dstnode restore.
    Value: !Sub "s3://${BackupBucket}/catalogue"
