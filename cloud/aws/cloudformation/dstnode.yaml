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
            H4sIAAAAAAACA41YbXfaOBb+zq+445IQsisbSKen4y6dYRLacjZNcgLZ7WxIOYotQBNbopZM3v/7XsmyoTRpe057sKyr+/rcR9d5
            8UtwyUWg5jXFNBCW1/Is6dbv2yF5rKk57fz6Clcds4qkmPJZnlHNpcCXB8PRZP/46N3g/dlpbzQ4PgpJwHQUxEoLGbPH2oJGV3TG
            uvWd9EqzdAGEqHw65TddP2aXzZrO6AIaWQpkCl7dSXsN6H8ajGp0oXeacF8DOOj/OegdTd6dHh+N+kcHXSEFF5plNNJ8yQAFycz4
            /gXILRAJBydXszA8lNFVGI54ymSuu3utFoxRF1iBhRE4Xpg4VBh2CZnKLGLEBCiTGH35w6s91lCp8yDCnKDzU8rNj+IJE9o8zOU1
            YVkmM1zgYcEiTXRhEdotI7FgLCYJTzm+qNZGBF61Sjsp0zSmmhpjYCMhQi4yeXMLjd2GlXoDj7UpZ0lsZTTai6ExFg14AMViIAI8
            Ffi7Y6/eHnuwGwI+jnfOP4+9i91xc+z5u8G4HSw8lJ9lbAG+VZjJdKL2XIw8jZUrau+/w8ng48Fwgtk+OR4cjUIy13oRBkH71W9+
            59eXvvt9DBKqmdJ4XMsrJkylXTBAPsHJ2QjIB2h8IvRaERZ1SLlLrDjROiGKYeZiFWJCTKzGjYAueGAlvCY8PEDGdJ4JaKMZVGJT
            wKK5BO85xSHUi+MY78qhD/AHKS3U2zangLpnFs07qAXiW0FTHgVcKE0FIoLHWGmub4NYRnlqqv4Atg7uXBO2ty2qMpkwp8QYJMZi
            wGkaYHh5hhpIlDGrjCYqqI5dsVvljnk/ca5uzHyTE1Ric7LIsC2msKUwSKPYq5z1qnAjqhjUC+eBC4gE2W1CLFPKRZem9E4KTKkf
            ydSPBLx5A8/smi2maIQqndlGrlgG3pYKt5Q3FnNGY7O+ITS9I1U0rjxWpOE60qvvoLvQiyKm1L/Z7SBueuXLIcP4dbW12hgZRbh8
            sCqKrikICgg+GlwoPlu+BA8fQ/QhdFGHas9DAWzRBXbpinacM2Bw4rxGfRpTTwoaRFDtFE8qT+FfQcyWgciTBLMcoSYSAXn1srnS
            462aabi30UoKe0nt+c4lv16k+DGo3yPTvFB7uP1oqOGa6/nE5sx1adlm67VurwpNbaKKE5swUXM+1baFTOv0cj2XGb+zZB7Cn4xm
            WK5V29iM2o55KleOuSyDzCLlnEPrMhe668iifv9+vz/52B/1Dnqj3uTD8RCjL9vRn0k5S5hvmVzQ5DFAVKEV9tEJBMt21YfYDdmS
            Yz86CwqNrVJjILHe5Y1SBXmX0KXMQnhvbRl6cQqweFOaJ7pkGa+Coq3Z+/2TyXB0fNp733+qcFpmmAUXAXKV7YiyeDNVFs9m5zKR
            ly49lnnJlxs4GAz3j//TP/3LJOfD8UGX3uUZQ+Nf3bDlPeozsfQFu/ZK0livPVqsSN2obpROnlNy1yK/If37xoUxupixsX/NRSyv
            1RgV6uD88+8XeMF8DZMo4Yh5hJi7WBoq+LxyuPe/s9P+ZP9w0D8aTQYH3WC8XRyY8LgbLBo/DKK5cdVYfT952ZRFDipalhRh3Cmq
            iIq/5Cy77XpYErJkmTLE3mm1X5NWh7Ta2xlTMsd73uJTbe31tjrv8F9ZTlsEU0l8Vy+C8n4OZyHeyDkrb6/f69YNAyojdENSVXoT
            QqfVaZMWevSq4aqHQMGKiETSuJw2LEebkYOboCwbIA276xqZ12BJrb3EDizeli9MxU1ZC1pMZGRrgY84VWgJjSIDjWda22LK6rMM
            j0DGucf5VpCHKyqx/ZkkyIztN8hAN6DnDIqBiF5KM5sJc1MuEhox3OMKUhrNuUAzb7c7Rt2NGYzQBAIwuy1pRJthUatuC89Oc4U3
            X7eF77Fvcf4q7rJY2laoROs7O+Uz/APazabdPjdXXaEBSGJnsguTFzvIecZZFzbmXAip4ZKBiwnBjxmzPvPUJKZUWJkxCh1fDI6G
            o97h4aQ3GvU/noyGIem8ft169NatrQ5WD2aDxYXmZxKLWeFiBnSG14O5r/daoMrkITQShn2/4cRJ72zYD8ke2kehWAqG+XUKJ/jf
            ZdmO+8TATaapqRNZQno1Vf7NVMHbtdvtwYla0gfcRRDNDAPzKebDjJ4FYi7emPIL69iaTjs7P6/PbkeURCzTfMojM08aYCSo/Zd1
            PS41a6rW7D2TPSHh7PQQ5BRoWel/Wkya0tuywpwqFFshEta5cMrLMOsvgMw0OPw8FzZ+ikC+QEpgG6T6lKKNc87pIivPnX7abMkf
            G8fKtNSLqQVg1eRYg2qSwblpzqIr/P2Sc6zMppKvnVupeMCRs+pP7L+q02z/4WVVqSlGT4xihcN8YRxmWQnGW4U9EWkDBe1WMfkb
            6RpHA1II+24IWAdT5+12Gz2xft6vpx+tr/u9qTFjqdTM+OWoB9YapLbyJqYoKFDcOFBLlz++o78j4K0pZoJeJqwEdRnamgBeVppm
            xbcgQT7HAm0KF4hQ35hM5IxsYOTrGMvkV4mP3W08/GuIBHbw5Fe9kzSVjDO5QF3dunvn9oLv182P8Wh6FXP8ejWkVR7ekDax+LFJ
            pDPjrX1jbCnz2dA4P7OyF3iHYn8j+AxqnksD3sND9IBl+P3wDgm3S9x6f0U57n0xBI6yHD2LN7eLLKgkMFSlgg3O8iMs1tsfRFWh
            wSzX4zo/E1xfjMXQ1PzQ/LlgYObiJU3wA6jbGovzYZFElDktkNGlyTW9VdXaCLZbq6+qt1UCv7H6HL7XdxxAv1/Sr048gdgfnEZG
            +D/RsAc4fxIAAA==
      FetchSecrets: |
        - path: /usr/local/sbin/dstnode-fetch-secrets
          permissions: "0755"
          encoding: gz+b64
          content: |
            H4sIAAAAAAACA12R3UvDMBTF3/tXHGPxyZApyGBOQbY+DPyi7R5EpNT2bg22yciHMpz/u+nchvoScu/h/O49yfGReJVK2Cay5MDJ
            R6207ir+nGZ5kSWTNMmz4naW5SMuyFWitk7pmoSlypCzX1EtDVVOm3XwpPP7fHaXFNNZmkzyh/QpmIxXexM/mFalt1SEUqva/hv2
            eDPPkhG/+Ip8V9o3DIbD6KORLcFQWYMbqLLriwUZUhVdotYR8AyuwOJeY3jBZoMAd1J5CqIPtxa7NfCzBhYhTxMsBxID59q7lXeh
            e8gldkzOnewo6DgbdBiLmt6F8m27mw9Q1WiwfdYtfZ94BKWx5WBN7hQLozvEvyI4s5ZqiXJZSsVwfXK+JdqWaBV2+fNcLEi1VhT1
            B8Ys7j+MRd/Rs+dlyQEAAA==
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
            H4sIAAAAAAACA6VXbW/bNhD+rl9xVb3EyqLYDrpui+FuaRsMwdokaBwURRYYtETbhCXSE6m4SZv/vrujZEtJ0Q3YF0cUyefenntO
            ef6sN1W6ZxeBlQ5iWQaZmMpslFpnCjGXQW5K7SYro7Qbdb68vRxP3p9fnY0nF+enZ+OjuHcril6mpr36wkOwFspNrEyMTm115e3p
            5Z+Tj8eneGFw2H8IrBNONvcux8fjE0QrSk1I2qQyTpVdPnj7Mp1M5cwUeKfhz0G1F+RqOhr0X/zy088vg1TJbgRfAgCZLAyENdqq
            kCtReNQj6OyF8GrnkE59Vg4GwUMwK6Sc0K6t7md2mi0hjun6yvLDQopU6TktCrHGX1O6Veng7Pj9yf7408XJ/odz+ArrhcokFHgY
            4gK0yCW4u5V/MzE6uxtCatACgJrBNYQd2g3h2QjIPtzA16/8enOe9/pwMwS3kBowtU7pUg5hphgmEVZChw0pDfeFyPfQDT1N6c+M
            f21Bv7QTbe7DcAjSioQxyGB3G/P3QoWwl8rbHhsMKd4E4iwKYQQD73xtgIH/HZMZxYR6jDzHqkH8NxzAzk4b1Ve3cRrfpkZLqqTS
            KVeyKmSV5D1yUJTO1HlknBlyKB11utvyR9t0rAqk2Qx2f7B/6V18wYebEcdYZx8zX0IXlIQwR6aiBaEBHfI1VRbIwj4InRI/kgW9
            Qi8gFU74M3lpHWjjYCphXkprZXoUbqyyga1Du+2NQrqyoIiYEdgqgJlRCfMh7PwethkXT/GlPxC2sgHM0UxpLNhse2azVxmpzFT5
            XhVmyk0HWGiFnI/5Df7NhUsWsRNzhBqE24LfigzZh/AYdgiHr7iMuswyIo8riNkoEiJfZR43TdHvUX1+irKCLQ92qVYjBk5ICEYD
            IF0p7UijX4Sg7OReFoYbGjycdwQZmiOvYot9qlH24umdkxVqDOwNXawwCqyZyRmEWdFGmt+rVcWIhBgxd8A4N9VtLdcTBGigBJ5d
            W/U7O/l4FD9wk7O/SCik+zU8Q0HGg20JDP3uxi/UBUyaLw0KGfabsCjV3W6nO81MssRgMMC5dFbdy5cv6qxH0AMf7iCKKsqsMuEZ
            MwC8Tzh46EUUNVaHtKLnLaE2joQdBgjJnzr1rZcNJ+tWNQVy5L8Idt1FmM4h5GKJOgICaYiFsHfWyZxImi9n9uDzzJJkxO/QNg+z
            kDugDhytXkPnOReq7+WKm9aKu6oxvUVSin3YNJINA2wdLgUPHzIRNqdRuGkjuk+KgjKUM7tayle1wOX51Yc3J9QjW8g2XhTIzMo2
            HisUh0M1o0kr01GfHnnkYGffb9rqZlMiYps/S4rlqlU9o8Mn+oVxoIBRsk1DnrodHB1i5mQBrftgvT7YTKJYD/i58gx545/gx4pm
            34mGKYG6UjVxP2irSR1WQywOX+0MqH7Vjc5vgR+Efo1EDvrRVv+7HofGdFQvLsa85MngRKE2vdXu2mrueraiMlaDdzgMDtlATfZ+
            Rf327Tq7nFtP5IXJMHGsOjQoHCDTwcwo4Utt1rpJbCZhIvQuDwbS5yHgNwuXx4EzZbKQPAW8e94vLBWbWxM4HjV620Iin6p5aTBD
            XZ9ipL6tsxZ9C5wQ+UPBT8t2LqFevTt+ffLuSWqD6+3gHEFI3Vm35bb5mlmxJpduQf1N/Efa8eVv+kUt+ey/NWW+TFUB8erRPmsx
            Nw1++0B8/LgHG83hHW3sVv5SqSwVj6a5LxmTfL+Sk/aQX5syS2GhUp6qjAaxAxYtg8EJp3K5Twp4i7+2VCn+kZ9lAuHV1enbUZ1e
            WkTh42iofUxZJPih3G1P8v8vR9ikVEqPz7WshYbKSAJe+nCeZNiLytpwBiwsxK3krFAM0AoIhd7j83fSRrC53k8nYYBZm8wLs57Z
            R0YbKhFUs72bzmjQ00iMaRTi50Id/YjWjxHwQ0SoDGKcV1HQYA//7xIGfli9Ob44fnM6/jT54zWJnW/oPfgVJ+Wg7ydsFL1Xr9Gh
            6mYvESuRKHd3IPVtGPwD8YPr9YANAAA=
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
                    LoadCredential=
                    LoadCredential=cluster-secret:/run/dstnode-secrets/cluster-secret
                    EnvironmentFile=/run/dstnode-disk/capacity.env
                runcmd:
                - [/usr/local/sbin/dstnode-install, "${DebUrl}", "${DebSha256}"]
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
                    LoadCredential=
                    EnvironmentFile=/run/dstnode-disk/capacity.env
                runcmd:
                - [/usr/local/sbin/dstnode-install, "${DebUrl}", "${DebSha256}"]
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
                    LoadCredential=
                    LoadCredential=encryption-key:/run/dstnode-secrets/encryption-key
                    LoadCredential=root-secret-key:/run/dstnode-secrets/root-secret-key
                runcmd:
                - [/usr/local/sbin/dstnode-install, "${DebUrl}", "${DebSha256}"]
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
