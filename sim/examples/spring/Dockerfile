FROM eclipse-temurin:17-jre
COPY target/shipping.jar /shipping.jar
CMD ["java", "-jar", "/shipping.jar"]
