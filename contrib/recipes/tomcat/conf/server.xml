<?xml version="1.0" encoding="UTF-8"?>
<!-- No shutdown port: brood stops Tomcat with a signal, and two JVMs run during a reload. -->
<Server port="-1">
  <Service name="Catalina">
    <Connector port="8080"/>
    <Engine name="Catalina" defaultHost="localhost">
      <!-- Without autoDeploy, the old JVM ignores a new release until brood has tested it. -->
      <Host name="localhost" appBase="webapps" autoDeploy="false"/>
    </Engine>
  </Service>
</Server>
