module trialkafka

go 1.27
