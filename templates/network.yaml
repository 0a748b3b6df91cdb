# For a team without a VPC or a database. Give the outputs to the parameters of the same names in template.yaml.
# This template has not run on AWS or on a local cloud. Only linters check it.
# It needs an account on a paid plan: AWS's free plan refuses this instance class, and backups of 14 days.
AWSTemplateFormatVersion: "2010-09-09"
Description: >-
  Network and database for Muster: a VPC, one NAT gateway, and RDS for MySQL in two zones.
  They cost money each month: see docs/reference/STACK.md#costs.

Parameters:
  AddressRange:
    Type: String
    Default: 10.42.0.0/22
    AllowedPattern: '([0-9]{1,3}\.){3}0/(1[6-9]|2[0-2])'
    ConstraintDescription: must be an IPv4 range from /16 to /22, such as 10.42.0.0/22
    Description: Addresses of the VPC. They must differ from those of each network that you connect to it. You cannot change them later.
  DatabaseClass:
    Type: String
    Default: db.t4g.small
    Description: Instance class of the database.
  ProtectDatabase:
    Type: String
    Default: "true"
    AllowedValues: ["true", "false"]
    Description: RDS refuses to delete a protected database. Deploy with false before you delete this stack. A last snapshot stays.

Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties:
      CidrBlock: !Ref AddressRange
      EnableDnsSupport: true
      EnableDnsHostnames: true
      Tags: [{Key: Name, Value: !Ref AWS::StackName}]

  # --- the way out, to the forge and to the services of AWS --------------------------------------------------------

  InternetGateway:
    Type: AWS::EC2::InternetGateway
  InternetGatewayOfVpc:
    Type: AWS::EC2::VPCGatewayAttachment
    Properties:
      VpcId: !Ref Vpc
      InternetGatewayId: !Ref InternetGateway
  PublicSubnet:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: !Select [0, !Cidr [!Ref AddressRange, 3, 8]]
      AvailabilityZone: !Select [0, !GetAZs ""]
  PublicRoutes:
    Type: AWS::EC2::RouteTable
    Properties:
      VpcId: !Ref Vpc
  RouteToInternet:
    Type: AWS::EC2::Route
    DependsOn: InternetGatewayOfVpc
    Properties:
      RouteTableId: !Ref PublicRoutes
      DestinationCidrBlock: 0.0.0.0/0
      GatewayId: !Ref InternetGateway
  RoutesOfPublicSubnet:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties:
      SubnetId: !Ref PublicSubnet
      RouteTableId: !Ref PublicRoutes
  NatAddress:
    Type: AWS::EC2::EIP
    DependsOn: InternetGatewayOfVpc
    Properties:
      Domain: vpc
  # One gateway costs half as much as two. While its zone is down, the functions reach neither the forge nor their secrets.
  NatGateway:
    Type: AWS::EC2::NatGateway
    Properties:
      SubnetId: !Ref PublicSubnet
      AllocationId: !GetAtt NatAddress.AllocationId

  # --- private subnets, for the functions and the database ---------------------------------------------------------

  FirstSubnet:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: !Select [1, !Cidr [!Ref AddressRange, 3, 8]]
      AvailabilityZone: !Select [0, !GetAZs ""]
  SecondSubnet:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: !Select [2, !Cidr [!Ref AddressRange, 3, 8]]
      AvailabilityZone: !Select [1, !GetAZs ""]
  PrivateRoutes:
    Type: AWS::EC2::RouteTable
    Properties:
      VpcId: !Ref Vpc
  RouteToNat:
    Type: AWS::EC2::Route
    Properties:
      RouteTableId: !Ref PrivateRoutes
      DestinationCidrBlock: 0.0.0.0/0
      NatGatewayId: !Ref NatGateway
  RoutesOfFirstSubnet:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties:
      SubnetId: !Ref FirstSubnet
      RouteTableId: !Ref PrivateRoutes
  RoutesOfSecondSubnet:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties:
      SubnetId: !Ref SecondSubnet
      RouteTableId: !Ref PrivateRoutes

  # --- the database ------------------------------------------------------------------------------------------------

  DatabaseGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: Database of Muster. The stack of the functions adds the rule that lets them in.
      VpcId: !Ref Vpc
      SecurityGroupEgress:
        - Description: Allows nothing. Without a rule, EC2 allows all outgoing traffic.
          IpProtocol: "-1"
          CidrIp: 127.0.0.1/32
  DatabaseSubnets:
    Type: AWS::RDS::DBSubnetGroup
    Properties:
      DBSubnetGroupDescription: Private subnets of Muster
      SubnetIds: [!Ref FirstSubnet, !Ref SecondSubnet]
  DatabaseSettings:
    Type: AWS::RDS::DBParameterGroup
    Properties:
      Description: Durable commits, and only connections with TLS
      Family: mysql8.4
      Parameters:
        binlog_format: ROW
        innodb_flush_log_at_trx_commit: "1"
        require_secure_transport: "1"
  Database:
    Type: AWS::RDS::DBInstance
    DeletionPolicy: Snapshot
    UpdateReplacePolicy: Snapshot
    Metadata:
      cfn-lint:
        config:
          ignore_checks: [E3691] # RDS chooses the minor version. A fixed one stops working when RDS retires it.
      checkov:
        skip:
          - id: CKV_AWS_118
            comment: The alarms of template.yaml need only the standard metrics.
          - id: CKV_AWS_161
            comment: The functions sign in with passwords from Secrets Manager.
    Properties:
      # With a fixed name, CloudFormation refuses an update that would replace the database with an empty one.
      DBInstanceIdentifier: !Ref AWS::StackName
      Engine: mysql
      EngineVersion: "8.4"
      DBInstanceClass: !Ref DatabaseClass
      DBName: muster
      MasterUsername: administrator
      ManageMasterUserPassword: true
      DBParameterGroupName: !Ref DatabaseSettings
      DBSubnetGroupName: !Ref DatabaseSubnets
      VPCSecurityGroups: [!GetAtt DatabaseGroup.GroupId]
      PubliclyAccessible: false
      MultiAZ: true
      StorageType: gp3
      StorageEncrypted: true
      AllocatedStorage: "20"
      MaxAllocatedStorage: 500
      BackupRetentionPeriod: 14
      DeleteAutomatedBackups: false
      CopyTagsToSnapshot: true
      DeletionProtection: !Ref ProtectDatabase

Outputs:
  VpcId:
    Value: !Ref Vpc
  SubnetIds:
    Value: !Sub ${FirstSubnet},${SecondSubnet}
  DatabaseHost:
    Value: !GetAtt Database.Endpoint.Address
  DatabasePort:
    Value: !GetAtt Database.Endpoint.Port
  DatabaseName:
    Value: muster
  DatabaseAdminSecret:
    Value: !GetAtt Database.MasterUserSecret.SecretArn
  DatabaseSecurityGroup:
    Value: !GetAtt DatabaseGroup.GroupId
  DatabaseInstance:
    Value: !Ref Database
